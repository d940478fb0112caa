# The topic of sources/orders.yaml.
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: outbox.event.order
  labels: { strimzi.io/cluster: kafka }
spec:
  partitions: 12
  config:
    cleanup.policy: delete
    retention.ms: "604800000"
