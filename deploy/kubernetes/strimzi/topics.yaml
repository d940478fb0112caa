# The topics that `ebb admin migrate` would otherwise create. replicas is omitted to use the broker's
# default. Declare the topic of each source in your overlay.
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: outbox.event.compensation
  labels: { strimzi.io/cluster: kafka }
spec:
  partitions: 12
  config:
    cleanup.policy: delete
    retention.ms: "604800000"
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: outbox.event.saga
  labels: { strimzi.io/cluster: kafka }
spec:
  partitions: 12
  config:
    cleanup.policy: delete
    retention.ms: "2592000000"
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: outbox.event.step
  labels: { strimzi.io/cluster: kafka }
spec:
  partitions: 12
  config:
    cleanup.policy: delete
    retention.ms: "2592000000"
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata:
  name: outbox.event.ebb-journal
  labels: { strimzi.io/cluster: kafka }
spec:
  partitions: 12
  config:
    cleanup.policy: delete
    retention.ms: "2592000000"
