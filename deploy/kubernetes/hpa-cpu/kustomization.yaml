# An alternative to hpa for clusters without prometheus-adapter. It scales on CPU, which is a weaker
# signal, because a consumer waiting on a slow destination uses none.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
  - ../hpa
patches:
  - target: { kind: HorizontalPodAutoscaler }
    patch: |
      - op: replace
        path: /spec/metrics
        value:
          - type: Resource
            resource: { name: cpu, target: { type: Utilization, averageUtilization: 150 } }
