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
            - configMapRef: { name: ebb-destination-urls }
            - secretRef: { name: ebb-destinations, optional: true } # for EBB_ENCRYPTION_KEY
            - secretRef: { name: ebb-sources, optional: true } # for outcome webhooks
          env:
            - name: EBB_DSN
              valueFrom: { secretKeyRef: { name: ebb-database, key: pipeline-dsn } }
            - { name: EBB_SCHEMA_FILE, value: /var/lib/ebb/schemas.json }
          volumeMounts:
            - { name: data, mountPath: /var/lib/ebb }
            # Each key of the Secret is also mounted as a file, ${file:secrets/KEY} in a destination
            # file. Updates need no restart.
            - { name: secrets, mountPath: /etc/ebb/secrets, readOnly: true }
      volumes:
        - name: data
          emptyDir: { sizeLimit: 64Mi }
        - name: secrets
          secret: { secretName: ebb-destinations, optional: true }
