# The sample's tables must exist before ebb-apply can add its source.
apiVersion: batch/v1
kind: Job
metadata:
  name: ebb-setup
spec:
  template:
    spec:
      containers:
        - name: producer-migrate
          image: ebb
          args: [run, producer, migrate]
          envFrom:
            - configMapRef: { name: ebb }
          env:
            - name: SAMPLE_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: PRODUCER_DSN } }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: shared-secrets, mountPath: /etc/ebb/secrets, readOnly: true }
      volumes:
        - name: shared-secrets
          secret: { secretName: ebb-shared-secrets }
