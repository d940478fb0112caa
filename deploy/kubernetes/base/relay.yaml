# Streams the sources that Debezium cannot, or every outbox if EBB_CONNECT_URL is empty. To switch
# between the two, see docs/guides/managed-services.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-relay
  labels: { app.kubernetes.io/component: relay, ebb/service: relay }
spec:
  replicas: 1
  strategy: { type: Recreate } # a slot has only one reader
  selector:
    matchLabels: { app.kubernetes.io/component: relay }
  template:
    metadata:
      labels: { app.kubernetes.io/component: relay, ebb/service: relay }
    spec:
      containers:
        - name: ebb
          args: [run, relay]
          envFrom:
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-source-env }
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: CDC_DSN } }
      volumes:
        - name: secrets
          projected:
            sources:
              - secret: { name: ebb-shared-secrets }
              - secret: { name: ebb-cdc-secrets }
---
apiVersion: v1
kind: Service
metadata:
  name: ebb-relay
  labels: { app.kubernetes.io/component: relay }
spec:
  selector: { app.kubernetes.io/component: relay }
  ports:
    - { name: ops, port: 8081, targetPort: ops }
