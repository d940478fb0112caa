apiVersion: apps/v1
kind: Deployment
metadata:
  name: caller
spec:
  template:
    spec:
      containers:
        - name: ebb
          envFrom:
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-source-env } # for outcome webhooks
            - secretRef: { name: ebb-destination-env }
            - secretRef: { name: ebb-encryption-env }
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: PIPELINE_DSN } }
            - { name: EBB_SCHEMA_FILE, value: /var/lib/ebb/schemas.json }
          volumeMounts:
            - { name: data, mountPath: /var/lib/ebb }
      volumes:
        - name: data
          emptyDir: { sizeLimit: 64Mi }
        - name: secrets
          projected:
            sources:
              - secret: { name: ebb-shared-secrets }
              - secret: { name: ebb-pipeline-secrets }
