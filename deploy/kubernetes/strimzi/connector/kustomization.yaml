# Apply the connectors once the setup Job has completed and ebb-apply is ready. A slot created before
# its publication cannot be read.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ebb
resources:
  - connector.yaml
