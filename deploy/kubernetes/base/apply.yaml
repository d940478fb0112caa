# Applies the source and destination files, and keeps the connectors in step. A change to either
# ConfigMap takes effect within a minute or two, without a rollout.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-apply
  labels: { app.kubernetes.io/component: apply, ebb/service: apply }
spec:
  replicas: 1
  strategy: { type: Recreate } # two instances with different files would undo each other's changes
  selector:
    matchLabels: { app.kubernetes.io/component: apply }
  template:
    metadata:
      labels: { app.kubernetes.io/component: apply, ebb/service: apply }
    spec:
      containers:
        - name: ebb
          args: [apply, --watch, --partitions=12]
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: OWNER_DSN } }
