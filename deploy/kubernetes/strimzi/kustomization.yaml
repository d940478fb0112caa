# Kafka by Strimzi: its topics, and Kafka Connect with Debezium. The connector itself is in the directory below, for after the set-up.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - topics.yaml
  - connect.yaml
patches:
  - path: setup.yaml
