# Strimzi resources for the topics and for Kafka Connect with Debezium. Apply the connector
# subdirectory separately, after setup.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - topics.yaml
  - connect.yaml
patches:
  - path: setup.yaml
