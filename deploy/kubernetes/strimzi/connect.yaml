# Kafka Connect with Debezium. Strimzi builds the image and pushes it to `output`. Create the Secret
# ebb-cdc, and add each source's EBB_CDC_PASSWORD_NAME to `env` in your overlay.
apiVersion: kafka.strimzi.io/v1
kind: KafkaConnect
metadata:
  name: ebb-connect
  annotations: { strimzi.io/use-connector-resources: "true" }
spec:
  version: 4.3.1 # the latest version that Strimzi 1.2 supports; compatible with Debezium 3.7
  replicas: 2
  bootstrapServers: kafka-kafka-bootstrap:9092
  groupId: ebb-connect
  configStorageTopic: ebb-connect-configs
  offsetStorageTopic: ebb-connect-offsets
  statusStorageTopic: ebb-connect-status
  config:
    config.storage.replication.factor: -1
    offset.storage.replication.factor: -1
    status.storage.replication.factor: -1
    offset.flush.interval.ms: 5000
    scheduled.rebalance.max.delay.ms: 5000
    # These resolve the connector's ${env:EBB_CDC_…} references, which keeps the password out of its
    # configuration.
    config.providers: env
    config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
  build:
    output: { type: docker, image: "registry.example.com/ebb-connect:3.7.0.Final" }
    plugins:
      - name: debezium-postgres
        artifacts:
          - { type: maven, group: io.debezium, artifact: debezium-connector-postgres, version: 3.7.0.Final }
  template:
    connectContainer:
      env:
        - { name: EBB_CDC_HOST, valueFrom: { secretKeyRef: { name: ebb-cdc, key: host } } }
        - { name: EBB_CDC_PORT, valueFrom: { secretKeyRef: { name: ebb-cdc, key: port } } }
        - { name: EBB_CDC_DATABASE, valueFrom: { secretKeyRef: { name: ebb-cdc, key: database } } }
        - { name: EBB_CDC_USER, valueFrom: { secretKeyRef: { name: ebb-cdc, key: user } } }
        - { name: EBB_CDC_PASSWORD, valueFrom: { secretKeyRef: { name: ebb-cdc, key: password } } }
        - { name: EBB_CDC_SSLMODE, valueFrom: { secretKeyRef: { name: ebb-cdc, key: sslmode } } }
---
# Strimzi restricts the REST API to its operator, but `ebb run monitor` also needs access.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ebb-connect-watch
spec:
  podSelector:
    matchLabels: { strimzi.io/cluster: ebb-connect, strimzi.io/kind: KafkaConnect }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: ebb, app.kubernetes.io/component: monitor }
      ports:
        - { protocol: TCP, port: 8083 }
