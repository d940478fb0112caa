# Publishes to Kafka without Debezium. Scale it to one replica to enable it. To switch from Debezium,
# see docs/guides/managed-services.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-relay
  labels: { app.kubernetes.io/component: relay, ebb/service: relay }
spec:
  replicas: 0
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
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: cdc-dsn } }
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
