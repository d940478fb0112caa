# Serves the console and its API to the users in the Secret ebb-users, such as a webhook handler
# that delivers results. See docs/reference/callbacks.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
patches:
  - path: console.yaml
