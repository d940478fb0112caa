apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-console
spec:
  replicas: 2
  template:
    spec:
      containers:
        - name: ebb
          env:
            - { name: EBB_HTTP, value: "0.0.0.0:8080" }
            - { name: EBB_USERS, value: /etc/ebb/users/users.yaml }
          ports:
            - { name: http, containerPort: 8080 }
          volumeMounts:
            - { name: users, mountPath: /etc/ebb/users, readOnly: true }
      volumes:
        - name: users
          secret: { secretName: ebb-users }
