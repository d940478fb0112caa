# Ingress and egress rules for Ebb's pods. Requires a network plugin that enforces NetworkPolicies.
# Ports and namespaces match the example; override them in an overlay.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policies.yaml
