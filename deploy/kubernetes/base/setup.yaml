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
          args: [admin, migrate, --partitions=12, --keep-going]
          envFrom: &addresses
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-sources, optional: true }
          env: &owner
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: owner-dsn } }
          volumeMounts:
            - { name: sources, mountPath: /etc/ebb/sources, readOnly: true }
          resources: &small
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext: &container
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
      containers:
        - name: connector
          image: ebb
          args: [admin, connector, apply, --keep-going]
          envFrom: *addresses
          env: *owner
          resources: *small
          securityContext: *container
      volumes:
        - name: sources
          configMap: { name: ebb-source-files }
