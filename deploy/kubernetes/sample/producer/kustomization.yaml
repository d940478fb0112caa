# A Kustomization of its own, so that the common settings are not applied to the base again.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - producer.yaml
components:
  - ../../base/common
