apiVersion: apps/v1
kind: Deployment
metadata:
  name: source-access
spec:
  template:
    spec:
      containers:
        - name: ebb
          envFrom:
            - configMapRef: { name: ebb }
            - secretRef: { name: ebb-sources, optional: true }
