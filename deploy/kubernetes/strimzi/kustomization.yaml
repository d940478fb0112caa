# Strimzi resources for the topics and for Kafka Connect with Debezium. Apply the resources labeled
# strimzi.io/cluster=kafka before the setup Job, and the connector subdirectory last.
#
# Declare a KafkaTopic and a KafkaConnector for each source that Debezium streams, because Strimzi
# deletes connectors that it does not manage. Once a source is applied, `ebb apply --dry-run --connect
# URL` prints its connector's options. Strimzi also restarts a stopped connector, so set the
# KafkaConnector's `state` to `stopped` until a recovery has finished.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - topics.yaml
  - connect.yaml
patches:
  - path: setup.yaml
