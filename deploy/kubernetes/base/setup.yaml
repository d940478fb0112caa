# Applies the migrations, and creates Ebb's topics and schemas. It is idempotent, so it can run on
# every upgrade. Jobs are immutable: delete the old one first.
apiVersion: batch/v1
kind: Job
metadata:
  name: ebb-setup
  labels: { app.kubernetes.io/component: setup, ebb/stage: setup }
spec:
  backoffLimit: 6
  template:
    metadata:
      labels: { app.kubernetes.io/component: setup }
    spec:
      restartPolicy: OnFailure
      serviceAccountName: ebb
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: migrate # runs as the table owner to create the publication and the slot
          image: ebb
          args: [admin, migrate, --partitions=12]
          envFrom:
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-source-env }
            - secretRef: { name: ebb-encryption-env }
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: OWNER_DSN } }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: secrets, mountPath: /etc/ebb/secrets, readOnly: true }
      volumes:
        - name: secrets
          projected:
            sources:
              - secret: { name: ebb-shared-secrets }
              - secret: { name: ebb-owner-secrets }
