# Strimzi manages Ebb's topics, so the Job does not create them.
apiVersion: batch/v1
kind: Job
metadata:
  name: ebb-setup
spec:
  template:
    spec:
      containers:
        - name: migrate
          args: [admin, migrate]
          env:
            - { name: EBB_BROKERS, value: "" }
---
# Strimzi deletes the connectors that it does not manage, so the watcher creates none.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ebb-apply
spec:
  template:
    spec:
      containers:
        - name: ebb
          env:
            - { name: EBB_CONNECT_URL, value: "" }
