# Monitors the pipeline, recovers from failovers and purges old data, which requires connecting as the
# table owner. To declare failovers lossless, add EBB_FAILOVER=lossless to the ConfigMap. Operators
# run the CLI in this pod.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-monitor
  labels: { app.kubernetes.io/component: monitor, ebb/service: monitor }
spec:
  replicas: 1
  strategy: { type: Recreate } # at most one instance should run
  selector:
    matchLabels: { app.kubernetes.io/component: monitor }
  template:
    metadata:
      labels: { app.kubernetes.io/component: monitor, ebb/service: monitor }
    spec:
      containers:
        - name: ebb
          args: [run, monitor]
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: OWNER_DSN } }
---
apiVersion: v1
kind: Service
metadata:
  name: ebb-monitor
  labels: { app.kubernetes.io/component: monitor }
spec:
  selector: { app.kubernetes.io/component: monitor }
  ports:
    - { name: ops, port: 8081, targetPort: ops }
