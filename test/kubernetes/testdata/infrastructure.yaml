# What a team has before it installs Ebb. The test sets the variables.

# Without CPU requests, these pods would starve beside Ebb's on a busy node.
apiVersion: v1
kind: LimitRange
metadata: { name: cpu }
spec:
  limits:
    - { type: Container, defaultRequest: { cpu: 100m } }
---
apiVersion: v1
kind: Pod
metadata: { name: postgres, labels: { app: postgres } }
spec:
  containers:
    - name: postgres
      image: ${POSTGRES_IMAGE}
      args: [postgres, -c, wal_level=logical, -c, max_slot_wal_keep_size=1GB, -c, max_connections=200]
      env:
        - { name: POSTGRES_PASSWORD, value: s3cret }
        - { name: EBB_DB_PASSWORD, value: s3cret }
        - { name: PIPELINE_DB_PASSWORD, value: s3cret }
        - { name: CONSOLE_DB_PASSWORD, value: s3cret }
        - { name: CDC_DB_PASSWORD, value: s3cret }
        - { name: REGISTRY_DB_PASSWORD, value: s3cret }
      volumeMounts:
        - { name: init, mountPath: /docker-entrypoint-initdb.d }
      readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 1 }
  volumes:
    - { name: init, configMap: { name: init, defaultMode: 0755 } }
---
# The service's own database.
apiVersion: v1
kind: Pod
metadata: { name: shop, labels: { app: shop } }
spec:
  containers:
    - name: postgres
      image: ${POSTGRES_IMAGE}
      args: [postgres, -c, wal_level=logical, -c, max_slot_wal_keep_size=1GB]
      env:
        - { name: POSTGRES_PASSWORD, value: shop }
      readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Pod
metadata: { name: kafka, labels: { app: kafka } }
spec:
  enableServiceLinks: false
  containers:
    - name: kafka
      image: ${KAFKA_IMAGE}
      env:
        - { name: CLUSTER_ID, value: ebb0000000000000000001 }
        - { name: KAFKA_NODE_ID, value: "1" }
        - { name: KAFKA_PROCESS_ROLES, value: "broker,controller" }
        - { name: KAFKA_CONTROLLER_QUORUM_VOTERS, value: "1@localhost:9093" }
        - { name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092,CONTROLLER://:9093" }
        - { name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://kafka.infrastructure:9092" }
        - { name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER }
        - { name: KAFKA_LOG_DIRS, value: /var/lib/kafka/data }
        - { name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR, value: "1" }
        - { name: KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR, value: "1" }
        - { name: KAFKA_TRANSACTION_STATE_LOG_MIN_ISR, value: "1" }
        - { name: KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS, value: "0" }
        - { name: KAFKA_BROKER_SESSION_TIMEOUT_MS, value: "20000" }
        - { name: KAFKA_AUTO_CREATE_TOPICS_ENABLE, value: "false" }
        - { name: KAFKA_HEAP_OPTS, value: -Xms256m -Xmx512m }
      readinessProbe: { tcpSocket: { port: 9092 }, periodSeconds: 2 }
---
apiVersion: v1
kind: Pod
metadata: { name: registry, labels: { app: registry } }
spec:
  enableServiceLinks: false
  containers:
    - name: registry
      image: ${REGISTRY_IMAGE}
      env:
        - { name: JAVA_OPTS_APPEND, value: -Xmx512m }
      readinessProbe: { httpGet: { path: /apis/ccompat/v7/subjects, port: 8080 }, periodSeconds: 2, timeoutSeconds: 5 }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: connect }
spec:
  selector: { matchLabels: { app: connect } }
  template:
    metadata: { labels: { app: connect } }
    spec:
      enableServiceLinks: false
      containers:
        - name: connect
          image: ${CONNECT_IMAGE}
          env:
            - { name: BOOTSTRAP_SERVERS, value: "kafka.infrastructure:9092" }
            - { name: GROUP_ID, value: connect }
            - { name: CONFIG_STORAGE_TOPIC, value: connect-configs }
            - { name: OFFSET_STORAGE_TOPIC, value: connect-offsets }
            - { name: STATUS_STORAGE_TOPIC, value: connect-status }
            - { name: CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR, value: "1" }
            - { name: CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR, value: "1" }
            - { name: CONNECT_STATUS_STORAGE_REPLICATION_FACTOR, value: "1" }
            - { name: OFFSET_FLUSH_INTERVAL_MS, value: "5000" }
            - { name: CONNECT_SCHEDULED_REBALANCE_MAX_DELAY_MS, value: "5000" }
            - { name: CONNECT_CONFIG_PROVIDERS, value: env }
            - { name: CONNECT_CONFIG_PROVIDERS_ENV_CLASS, value: org.apache.kafka.common.config.provider.EnvVarConfigProvider }
            - { name: CONNECT_PLUGIN_DISCOVERY, value: service_load }
            - { name: HEAP_OPTS, value: -Xms256m -Xmx768m }
            - { name: LOG_LEVEL, value: WARN }
            - { name: EBB_CDC_PASSWORD_PURCHASE, value: shop }
          readinessProbe: { httpGet: { path: /connectors, port: 8083 }, periodSeconds: 2, timeoutSeconds: 5 }
---
apiVersion: v1
kind: Pod
metadata: { name: api, labels: { app: api } }
spec:
  restartPolicy: Never # its ledger is in memory
  containers:
    - name: api
      image: ${API_IMAGE}
      readinessProbe: { tcpSocket: { port: 9000 }, periodSeconds: 1 }
