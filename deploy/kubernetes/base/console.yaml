# The console listens on loopback, so access requires permission to run `kubectl port-forward
# deployment/ebb-console 8080`. The component console-service exposes it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-console
  labels: { app.kubernetes.io/component: console, ebb/service: console }
spec:
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/component: console }
  template:
    metadata:
      labels: { app.kubernetes.io/component: console, ebb/service: console }
    spec:
      containers:
        - name: ebb
          args: [run, console]
          envFrom:
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-encryption-env }
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: CONSOLE_DSN } }
            - { name: EBB_HTTP, value: "127.0.0.1:8080" }
            - { name: EBB_SCHEMA_FILE, value: /var/lib/ebb/schemas.json }
          volumeMounts:
            - { name: data, mountPath: /var/lib/ebb }
      volumes:
        - name: data
          emptyDir: { sizeLimit: 64Mi }
        - name: secrets
          projected:
            sources:
              - secret: { name: ebb-shared-secrets }
              - secret: { name: ebb-console-secrets }
