apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: ebb-producer
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: ebb-producer }
  minReplicas: 2
  maxReplicas: 6
  metrics: [] # set by the component hpa-cpu
