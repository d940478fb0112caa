# The sample order service. It has its own database, and no access to Ebb's.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-producer
  labels: { app.kubernetes.io/component: producer, ebb/service: producer }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/component: producer }
  template:
    metadata:
      labels: { app.kubernetes.io/component: producer, ebb/service: producer }
    spec:
      containers:
        - name: ebb
          args: [run, producer]
          envFrom:
            - configMapRef: { name: ebb }
          env:
            - name: SAMPLE_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: PRODUCER_DSN } }
            - { name: EBB_HTTP, value: "0.0.0.0:8080" }
            - { name: EBB_USERS, value: /etc/ebb/users/users.yaml }
            - { name: EBB_SCHEMA_FILE, value: /var/lib/ebb/schemas.json }
          ports:
            - { name: http, containerPort: 8080 }
          volumeMounts:
            - { name: data, mountPath: /var/lib/ebb }
            - { name: users, mountPath: /etc/ebb/users, readOnly: true }
          lifecycle: # keep serving until the endpoint's removal has propagated
            preStop: { sleep: { seconds: 5 } }
      volumes:
        - name: data
          emptyDir: { sizeLimit: 64Mi }
        - name: secrets
          secret: { secretName: ebb-shared-secrets }
        - name: users
          secret: { secretName: ebb-users }
---
apiVersion: v1
kind: Service
metadata:
  name: ebb-producer
  labels: { app.kubernetes.io/component: producer }
spec:
  selector: { app.kubernetes.io/component: producer }
  ports:
    - { name: http, port: 8080, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ebb-producer
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/component: producer }
