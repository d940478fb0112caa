# Runs the setup steps in order. Each is idempotent, so the Job can run on every upgrade. Jobs are
# immutable: delete the old one first.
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
      initContainers:
        - name: migrate # runs as the table owner to create the publication and the slot
          image: ebb
          args: [admin, migrate, --partitions=12]
          envFrom: &addresses
            - configMapRef: { name: ebb }
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: owner-dsn } }
          resources: &small
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext: &container
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
      containers:
        - name: producer-migrate
          image: ebb
          args: [run, producer, migrate]
          envFrom: *addresses
          env:
            - name: SAMPLE_DSN
              valueFrom: { secretKeyRef: { name: ebb-sample, key: dsn } }
          resources: *small
          securityContext: *container
