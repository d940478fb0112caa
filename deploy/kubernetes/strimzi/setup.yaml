# Strimzi manages the topics and the connector, so the Job creates neither.
apiVersion: batch/v1
kind: Job
metadata:
  name: ebb-setup
spec:
  template:
    spec:
      initContainers:
        - name: migrate
          $patch: delete
      containers:
        - name: connector
          $patch: delete
        - name: migrate
          image: ebb
          args: [admin, migrate, --keep-going]
          envFrom:
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-sources, optional: true }
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: owner-dsn } }
            - name: EBB_BROKERS # skips topic creation
              value: ""
          volumeMounts:
            - { name: sources, mountPath: /etc/ebb/sources, readOnly: true }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
