apiVersion: apps/v1
kind: Deployment
metadata:
  name: owner
spec:
  template:
    spec:
      containers:
        - name: ebb
          envFrom:
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-source-env }
            - secretRef: { name: ebb-encryption-env }
          volumeMounts:
            - { name: sources, mountPath: /etc/ebb/sources, readOnly: true }
            - { name: destinations, mountPath: /etc/ebb/consumers, readOnly: true }
      volumes:
        - name: sources
          configMap: { name: ebb-source-files }
        - name: destinations
          configMap: { name: ebb-destination-files }
        - name: secrets
          projected:
            sources:
              - secret: { name: ebb-shared-secrets }
              - secret: { name: ebb-owner-secrets }
