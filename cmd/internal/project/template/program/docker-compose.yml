# Runs Ebb as one program, with PostgreSQL and Kafka. This file is yours to edit, and .env holds its passwords.
#
# Deploy with deploy/compose/deploy. `docker compose up` only starts what that script has deployed.

x-container: &container
  labels: { dev.ebb.stack: "true" } # lets the ebb command find the stack
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "3" }

x-health: &health
  interval: 60s
  timeout: 5s
  retries: 3
  start_period: 240s
  start_interval: 500ms

x-ebb: &ebb
  <<: *container
  image: ${COMPOSE_PROJECT_NAME}-ebb:${EBB_TAG:-deployed}
  pull_policy: never
  environment:
    EBB_DEPLOYMENT: ${COMPOSE_PROJECT_NAME} # tells this installation's database from a copy
    EBB_NAMESPACE: ${EBB_NAMESPACE:-}
    EBB_EVENT_FORMAT: ${EBB_EVENT_FORMAT:-json}
    EBB_DSN: postgres://ebb:${EBB_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable
    EBB_BROKERS: kafka:9092
    EBB_USERS: /etc/ebb/users/users.yaml
    EBB_CONSOLE_URL: ${EBB_CONSOLE_URL:-http://127.0.0.1:${CONSOLE_PORT:-8082}} # for the links that commands print
    EBB_ALLOW_PRIVATE: "1" # other containers and host.docker.internal have private addresses
  env_file:
    - { path: secrets/sources.env, required: false }
    - { path: secrets/destinations.env, required: false }
    - { path: secrets/encryption.env, required: false }
  volumes:
    - ./secrets/sources:/etc/ebb/secrets/sources:ro
    - ./secrets/destinations:/etc/ebb/secrets/destinations:ro
    - ./secrets/users:/etc/ebb/users:ro
  extra_hosts: ["host.docker.internal:host-gateway"]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # All of Ebb's services, and your handlers.
  all:
    <<: *ebb
    ports: ["127.0.0.1:${CONSOLE_PORT:-8082}:8080"]
    depends_on:
      postgres: { condition: service_healthy }
      kafka: { condition: service_healthy }
    restart: unless-stopped
    stop_grace_period: 11m # covers the longest timeout that a call can have; an idle program exits at once
    healthcheck:
      <<: *health
      test: [CMD, ebb, admin, ready]

  # Runs one command and exits: a step of a deployment, or a command such as `ebb status` in this directory.
  migrate:
    <<: *ebb
    profiles: [commands]
    entrypoint: [ebb]

  postgres:
    <<: *container
    image: postgres:17.12-alpine
    command:
      - postgres
      - -cwal_level=logical
      - -cmax_slot_wal_keep_size=4GB
      - -cmax_connections=200
      - -cmax_locks_per_transaction=128
      - -cjit=off
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?restore .env, or run `ebb init .` for a new installation}
      EBB_DB_PASSWORD: ${EBB_DB_PASSWORD}
    volumes:
      - ./deploy/postgres/roles.psql:/docker-entrypoint-initdb.d/roles.sql:ro
      - postgres:/var/lib/postgresql/data
    ports: ["127.0.0.1:${POSTGRES_PORT:-15432}:5432"]
    shm_size: 256mb
    restart: unless-stopped
    stop_grace_period: 60s
    healthcheck:
      <<: *health
      test: [CMD, pg_isready, -q, -h, 127.0.0.1, -U, ebb, -d, ebb]

  kafka:
    <<: *container
    image: apache/kafka:4.4.0
    environment:
      CLUSTER_ID: ebb0000000000000000001
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      # One broker has no replica to fall back on, so it writes each record to disk before it acknowledges it.
      KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: 1
      KAFKA_DEFAULT_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_BROKER_SESSION_TIMEOUT_MS: 20000 # or the broker fences itself on an overloaded machine
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
    volumes: ["kafka:/var/lib/kafka/data"]
    restart: unless-stopped
    stop_grace_period: 60s
    healthcheck:
      <<: *health
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/9092"]

volumes:
  postgres:
  kafka:
