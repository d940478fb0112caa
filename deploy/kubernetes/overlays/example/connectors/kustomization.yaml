# Ebb's connector and the sample's. Apply them last; see ../../../strimzi/connector.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ebb
resources:
  - ../../../strimzi/connector
  - order.yaml
