apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: ebb-consumers
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: ebb-consumers }
  minReplicas: 2
  maxReplicas: 6 # replicas beyond the partition count (12) would be idle
  metrics:
    - type: External
      external:
        metric:
          name: ebb_steps
          selector:
            matchExpressions:
              - { key: state, operator: In, values: [ready, calling] }
        target: { type: AverageValue, averageValue: "500" }
  behavior:
    scaleDown: { stabilizationWindowSeconds: 300 } # each rebalance briefly pauses consumption
