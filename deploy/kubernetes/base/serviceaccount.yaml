# No service uses the Kubernetes API.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ebb
  labels: { ebb/stage: setup }
automountServiceAccountToken: false
