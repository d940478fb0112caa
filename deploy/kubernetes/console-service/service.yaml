apiVersion: v1
kind: Service
metadata:
  name: ebb-console
  labels: { app.kubernetes.io/name: ebb, app.kubernetes.io/component: console }
spec:
  selector: { app.kubernetes.io/name: ebb, app.kubernetes.io/component: console }
  ports:
    - { name: http, port: 8080, targetPort: http }
