apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-compensator
  labels: { app.kubernetes.io/component: compensator, ebb/service: compensator }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/component: compensator }
  template:
    metadata:
      labels: { app.kubernetes.io/component: compensator, ebb/service: compensator }
    spec:
      containers:
        - name: ebb
          args: [run, compensator]
---
apiVersion: v1
kind: Service
metadata:
  name: ebb-compensator
  labels: { app.kubernetes.io/component: compensator }
spec:
  selector: { app.kubernetes.io/component: compensator }
  ports:
    - { name: ops, port: 8081, targetPort: ops }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ebb-compensator
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: compensator }
