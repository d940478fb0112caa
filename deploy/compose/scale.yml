# Runs the stack with three brokers, two Connect workers and two relays, so it tolerates the loss
# of one of each. See docs/guides/deploy.md.
#
#   docker compose --file docker-compose.yml --file deploy/compose/scale.yml up --detach --build --wait --scale consumers=3

x-kafka: &kafka
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093,2@kafka-2:9093,3@kafka-3:9093
  # Three replicas, two of which must acknowledge a write, so losing a broker loses no acknowledged
  # records.
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 2
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: "false"

# Clients bootstrap from any reachable broker and discover the rest.
x-brokers: &brokers
  environment: { EBB_BROKERS: "kafka:9092,kafka-2:9092,kafka-3:9092" }

x-brokers-healthy: &brokers-healthy
  kafka: { condition: service_healthy }
  kafka-2: { condition: service_healthy }
  kafka-3: { condition: service_healthy }

x-connect: &connect
  BOOTSTRAP_SERVERS: kafka:9092,kafka-2:9092,kafka-3:9092
  CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR: 3
  CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR: 3
  CONNECT_STATUS_STORAGE_REPLICATION_FACTOR: 3

# Six JVMs start concurrently.
x-slow: &slow { start_period: 300s }

services:
  # Only the first broker advertises HOST, so its host port is useful only if the broker names also
  # resolve on the host.
  kafka:
    environment: *kafka
    healthcheck: *slow
  kafka-2:
    extends: { file: deploy/compose/ebb.yml, service: kafka }
    environment:
      <<: *kafka
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:9092
    healthcheck: *slow
    volumes: !override ["kafka-2:/var/lib/kafka/data"]
    ports: !reset []
  kafka-3:
    extends: { file: deploy/compose/ebb.yml, service: kafka }
    environment:
      <<: *kafka
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:9092
    healthcheck: *slow
    volumes: !override ["kafka-3:/var/lib/kafka/data"]
    ports: !reset []

  # Workers in a group share the connectors. If one dies, the other takes over after the rebalance
  # delay.
  connect:
    environment: *connect
    depends_on: *brokers-healthy
    healthcheck: *slow
  connect-2:
    extends: { file: deploy/compose/ebb.yml, service: connect }
    environment:
      - BOOTSTRAP_SERVERS=kafka:9092,kafka-2:9092,kafka-3:9092
      - CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR=3
      - CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR=3
      - CONNECT_STATUS_STORAGE_REPLICATION_FACTOR=3
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PASSWORD_ORDER=${ORDERS_CDC_DB_PASSWORD} # as in sample.yml
    healthcheck: *slow
    depends_on: *brokers-healthy
    ports: !reset []
    networks:
      default: { aliases: [connect] } # either worker answers Ebb's requests

  registry:
    healthcheck: *slow
  migrate:
    <<: *brokers
    depends_on: *brokers-healthy
  producer-migrate:
    <<: *brokers
  apply:
    <<: *brokers
    depends_on:
      connect-2: { condition: service_healthy }
  producer:
    <<: *brokers
  relay:
    <<: *brokers
    deploy: { replicas: 2 } # one reads each slot, and the other is on standby
  console:
    <<: *brokers
  consumers:
    <<: *brokers
  inventory:
    <<: *brokers
  compensator:
    <<: *brokers
  monitor:
    <<: *brokers

volumes:
  kafka-2:
  kafka-3:
