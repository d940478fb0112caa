# Settings that all of Ebb's Deployments share.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
labels:
  - pairs: { app.kubernetes.io/name: ebb }
    includeSelectors: true
patches:
  - path: deployment.yaml
    target: { kind: Deployment }
