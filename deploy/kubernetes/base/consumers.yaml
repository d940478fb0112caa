# Runs the consumers for all destinations. To scale one separately, add a Deployment with args
# [run, consumer, --destination=billing].
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-consumers
  labels: { app.kubernetes.io/component: consumers, ebb/service: consumer }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/component: consumers }
  template:
    metadata:
      labels: { app.kubernetes.io/component: consumers, ebb/service: consumer }
    spec:
      containers:
        - name: ebb
          args: [run, consumer]
---
apiVersion: v1
kind: Service
metadata:
  name: ebb-consumers
  labels: { app.kubernetes.io/component: consumers }
spec:
  selector: { app.kubernetes.io/component: consumers }
  ports:
    - { name: ops, port: 8081, targetPort: ops }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ebb-consumers
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: consumers }
