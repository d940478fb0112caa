# Apply the connector after the setup Job has completed. A slot created before the publication
# cannot be read.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ebb
resources:
  - connector.yaml
