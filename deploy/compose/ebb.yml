# Ebb with PostgreSQL, Kafka, Kafka Connect with Debezium, and a schema registry. The project's
# docker-compose.yml includes this file, and its .env sets the passwords and any other variable. `ebb init`
# copies the file from Ebb's release, so put changes in docker-compose.override.yml instead.
#
# Deploy with deploy/compose/deploy, which checks the project's files before it stops any container.
#
# With rootless Docker, the containers' ID on the host is the start of your range in /etc/subuid, plus 65531. For example,
# if your range starts at 100000, their ID is 165531. After each `ebb init`, admit that ID to secrets/ with setfacl, both
# in the access list and in the default list.

# Docker keeps a container's entire log by default.
x-logging: &logging
  driver: json-file
  options: { max-size: 10m, max-file: "3" }

# Lets the ebb command find the stack.
x-labels: &labels { dev.ebb.stack: "true" }

# `docker compose up` does not show these logs. Use `docker compose logs SERVICE`.
x-infrastructure: &infrastructure
  attach: false
  labels: *labels
  logging: *logging

# Lets a container reach a database or an API on the machine that runs Docker.
x-docker-host: &docker-host ["host.docker.internal:host-gateway"]

x-ebb: &ebb
  labels: *labels
  logging: *logging
  image: ${EBB_IMAGE:-ebb:local}
  extra_hosts: *docker-host
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# Optional files with your own settings, which Git ignores.
x-source-settings: &source-settings { path: ../../secrets/sources.env, required: false }
x-destination-settings: &destination-settings { path: ../../secrets/destinations.env, required: false }
x-encryption-key: &encryption-key { path: ../../secrets/encryption.env, required: false }

# No service mounts secrets/ itself, which also holds the files above and the console's session key.
x-source-secrets: &source-secrets ../../secrets/sources:/etc/ebb/secrets/sources:ro
x-destination-secrets: &destination-secrets ../../secrets/destinations:/etc/ebb/secrets/destinations:ro

x-source-files: &source-files ../../sources:/etc/ebb/sources:ro
x-destination-files: &destination-files ../../consumers:/etc/ebb/consumers:ro

x-env: &env
  EBB_NAMESPACE: ${EBB_NAMESPACE:-}
  EBB_DEPLOYMENT: ${COMPOSE_PROJECT_NAME} # every project calls its database postgres:5432, so this tells a copy from the original
  EBB_BROKERS: kafka:9092
  EBB_REGISTRY_URL: http://registry:8080/apis/ccompat/v7
  EBB_OPS: 0.0.0.0:8081 # health, readiness and metrics; not published
  OTEL_EXPORTER_OTLP_ENDPOINT: # passed through from the host, for tracing
  OTEL_EXPORTER_OTLP_HEADERS:
  EBB_DSN: postgres://pipeline:${PIPELINE_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable
  EBB_CONNECT_URL: http://connect:8083
  EBB_CONSOLE_URL: ${EBB_CONSOLE_URL:-http://127.0.0.1:${CONSOLE_PORT:-8082}} # for the links that commands print

# For the services that own Ebb's tables and connect to the databases of sources.
x-owner-env: &owner-env
  <<: *env
  EBB_DSN: postgres://ebb:${EBB_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable

x-service: &service
  <<: *ebb
  environment: *env
  env_file: [*encryption-key]
  restart: unless-stopped
  # Covers the longest timeout that a call can have. An idle service exits at once.
  stop_grace_period: 11m
  healthcheck:
    test: ["CMD", "/usr/local/bin/ebb", "admin", "ready"]
    # Each check starts a process, which costs more CPU than an idle service. During startup, Compose checks at
    # start_interval instead. `ebb status` does not depend on these checks.
    interval: 60s
    timeout: 5s
    retries: 3
    start_period: 240s
    start_interval: 500ms

x-set-up: &set-up
  migrate: { condition: service_completed_successfully }

# If the job fails, the service starts with the previous files, because Compose may already have stopped its old
# container. `up --wait` fails all the same. Without such a dependent, it would fail even after a successful job.
x-applied: &applied
  apply: { condition: service_completed_successfully, required: false }

services:
  postgres:
    <<: *infrastructure
    image: ${POSTGRES_IMAGE:-postgres:17.12-alpine}
    command:
      - postgres
      - -cwal_level=logical
      - -cmax_slot_wal_keep_size=4GB
      - -cmax_connections=200
      - -cmax_locks_per_transaction=128
      - -cjit=off # compiling a short statement takes longer than running it
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?restore .env, or run `ebb init .` for a new installation}
      EBB_DB_PASSWORD: ${EBB_DB_PASSWORD}
      PIPELINE_DB_PASSWORD: ${PIPELINE_DB_PASSWORD}
      CONSOLE_DB_PASSWORD: ${CONSOLE_DB_PASSWORD}
      CDC_DB_PASSWORD: ${CDC_DB_PASSWORD}
      REGISTRY_DB_PASSWORD: ${REGISTRY_DB_PASSWORD}
    volumes:
      - ../postgres:/docker-entrypoint-initdb.d:ro
      - postgres:/var/lib/postgresql/data
    ports: ["127.0.0.1:${POSTGRES_PORT:-15432}:5432"]
    shm_size: 256mb
    restart: unless-stopped
    stop_grace_period: 60s
    healthcheck:
      # Check over TCP, because the server listens only on its Unix socket during initialization.
      # Avoid a shell: if the check times out, the postmaster adopts the orphaned process, mistakes
      # its exit for a backend crash and restarts.
      test: ["CMD", "pg_isready", "-q", "-h", "127.0.0.1", "-U", "ebb", "-d", "ebb"]
      interval: 60s
      timeout: 3s
      retries: 3
      start_period: 240s
      start_interval: 500ms

  kafka:
    <<: *infrastructure
    image: ${KAFKA_IMAGE:-apache/kafka:4.4.0}
    environment:
      CLUSTER_ID: ebb0000000000000000001
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka:9092,HOST://127.0.0.1:${KAFKA_PORT:-9094}
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      # A single broker allows only one replica. In a cluster, use three with min.insync.replicas=2.
      KAFKA_DEFAULT_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      # A single broker fences itself when it misses its own heartbeats for this long (default 9s),
      # which leaves every partition leaderless. That happens often on an overloaded machine. The
      # tradeoff is that a killed broker waits this long before it can register again.
      KAFKA_BROKER_SESSION_TIMEOUT_MS: 20000
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false" # a typo must not create a topic
      KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
    volumes: ["kafka:/var/lib/kafka/data"]
    ports: ["127.0.0.1:${KAFKA_PORT:-9094}:9094"]
    restart: unless-stopped
    stop_grace_period: 60s
    healthcheck:
      # The port opens once the broker is serving. A deeper check would start a JVM each time.
      test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/9092"]
      interval: 60s
      timeout: 3s
      retries: 3
      start_period: 240s
      start_interval: 500ms

  registry:
    <<: *infrastructure
    image: ${REGISTRY_IMAGE:-apicurio/apicurio-registry:3.3.3}
    environment:
      APICURIO_STORAGE_KIND: sql
      APICURIO_STORAGE_SQL_KIND: postgresql
      APICURIO_DATASOURCE_URL: jdbc:postgresql://postgres:5432/registry
      APICURIO_DATASOURCE_USERNAME: registry
      APICURIO_DATASOURCE_PASSWORD: ${REGISTRY_DB_PASSWORD}
      JAVA_OPTS_APPEND: -Xmx512m # the image sizes the heap from the host's memory by default
    depends_on:
      postgres: { condition: service_healthy }
    ports: ["127.0.0.1:${REGISTRY_PORT:-8081}:8080"]
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "curl", "-fsS", "-o", "/dev/null", "http://localhost:8080/apis/ccompat/v7/subjects"]
      interval: 60s
      timeout: 5s
      retries: 3
      start_period: 240s
      start_interval: 1s

  connect:
    <<: *infrastructure
    image: ${CONNECT_IMAGE:-quay.io/debezium/connect:3.7.0.Final}
    environment:
      - BOOTSTRAP_SERVERS=kafka:9092
      - GROUP_ID=ebb-connect
      - CONFIG_STORAGE_TOPIC=ebb-connect-configs
      - OFFSET_STORAGE_TOPIC=ebb-connect-offsets
      - STATUS_STORAGE_TOPIC=ebb-connect-status
      - CONNECT_CONFIG_STORAGE_REPLICATION_FACTOR=1
      - CONNECT_OFFSET_STORAGE_REPLICATION_FACTOR=1
      - CONNECT_STATUS_STORAGE_REPLICATION_FACTOR=1
      - OFFSET_FLUSH_INTERVAL_MS=5000 # bounds duplicates after a crash and WAL retained by the slot
      - CONNECT_FETCH_MAX_WAIT_MS=5000 # an idle worker would poll its three topics twice a second
      # How long a worker waits to get its connector back after losing Kafka (default 5 minutes).
      - CONNECT_SCHEDULED_REBALANCE_MAX_DELAY_MS=5000
      # These resolve a connector's ${env:EBB_CDC_…} references, which keeps the password out of
      # its configuration. Their names start with the namespace, which requires the list syntax.
      - CONNECT_CONFIG_PROVIDERS=env
      - CONNECT_CONFIG_PROVIDERS_ENV_CLASS=org.apache.kafka.common.config.provider.EnvVarConfigProvider
      # For sources whose table is in Ebb's database.
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_HOST=postgres
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PORT=5432
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_DATABASE=ebb
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_USER=cdc
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PASSWORD=${CDC_DB_PASSWORD}
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_SSLMODE=disable # compose network only; use verify-full elsewhere
      - CONNECT_PLUGIN_DISCOVERY=service_load # skips the classpath scan that dominates startup time
      - HEAP_OPTS=-Xms256m -Xmx768m
      - LOG_LEVEL=WARN # INFO logs every health check and offset commit
    env_file: [*source-settings] # for EBB_CDC_PASSWORD_NAME
    extra_hosts: *docker-host
    depends_on:
      kafka: { condition: service_healthy }
    ports: ["127.0.0.1:${CONNECT_PORT:-8083}:8083"]
    restart: unless-stopped
    stop_grace_period: 30s
    healthcheck:
      test: ["CMD", "curl", "-fsS", "-o", "/dev/null", "http://localhost:8083/connectors"]
      interval: 60s
      timeout: 5s
      retries: 3
      start_period: 240s
      start_interval: 1s

  # Runs once per `up`, and is idempotent. Commands that you run in the project's directory, such as
  # `ebb status`, also run in a container of this service.
  migrate:
    <<: *ebb
    restart: on-failure:3
    command: [admin, migrate, --partitions=12, --wait=5m]
    environment:
      <<: *owner-env
      EBB_EVENT_FORMAT: ${EBB_EVENT_FORMAT:-}
    env_file: [*source-settings, *encryption-key]
    volumes: [*source-secrets]
    # Compose waits in silence, whereas the command says which server it is waiting for.
    depends_on:
      postgres: { condition: service_healthy }
      kafka: { condition: service_started }
      registry: { condition: service_started }

  # Applies the files in sources/ and consumers/ once per `up`. If that fails, `docker compose logs apply`
  # says why. Only `ebb apply --prune` removes a source or destination.
  apply:
    <<: *ebb
    command: [apply, --partitions=12, --by=docker compose up]
    environment: *owner-env
    env_file: [*source-settings, *encryption-key]
    volumes: [*source-files, *destination-files, *source-secrets]
    depends_on:
      <<: *set-up
      connect: { condition: service_healthy, required: false } # a stack may have no Kafka Connect

  # Streams Ebb's own outbox, and any source that Debezium cannot.
  relay:
    <<: *service
    command: [run, relay]
    environment:
      <<: *env
      EBB_DSN: postgres://cdc:${CDC_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable
    env_file: [*source-settings]
    volumes: [*source-secrets]
    depends_on: *set-up
  # The web console for operators.
  console:
    <<: *service
    command: [run, console, "--public-url=http://127.0.0.1:${CONSOLE_PORT:-8082}"]
    environment:
      <<: *env
      EBB_HTTP: 0.0.0.0:8080
      EBB_ALLOW_ANYONE: "true" # the port is published on loopback only
      EBB_DSN: postgres://console:${CONSOLE_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable
    depends_on: *set-up
    ports: ["127.0.0.1:${CONSOLE_PORT:-8082}:8080"]
  # Calls every registered destination, except those of Go handlers. To add one, deploy its file in consumers/.
  consumers:
    <<: *service
    command: [run, consumer]
    env_file: [callers.env, *destination-settings, *encryption-key] # later files override earlier ones
    volumes: [*destination-secrets]
    depends_on: *set-up
  # Sends the undos. It also sends the outcome webhooks, whose secrets belong to the sources.
  compensator:
    <<: *service
    command: [run, compensator]
    env_file: [callers.env, *source-settings, *destination-settings, *encryption-key]
    volumes: [*source-secrets, *destination-secrets]
    depends_on: *set-up
  # Monitors the slots, the connectors and the backlog. It also recovers from failovers and purges old
  # data, which require connecting as the table owner.
  monitor:
    <<: *service
    command: [run, monitor]
    environment:
      <<: *owner-env
      EBB_FAILOVER: # passed through from the host
      EBB_BY: ${USER:-} # default operator name for CLI commands; override with --by NAME
    env_file: [*source-settings, *encryption-key]
    volumes: [*source-files, *destination-files, *source-secrets] # also for `docker compose exec monitor ebb check`
    depends_on:
      <<: [*set-up, *applied]

  # Replaces the five services above if you add all.yml. It is defined here so that other files, such as
  # users.yml, can add to it whether or not it runs.
  all:
    <<: *service
    profiles: [all]
    command: [run, all, "--public-url=http://127.0.0.1:${CONSOLE_PORT:-8082}"]
    environment:
      <<: *owner-env
      EBB_CONNECT_URL: ""
      EBB_HTTP: 0.0.0.0:8080
      EBB_ALLOW_ANYONE: "true" # the port is published on loopback only
      EBB_FAILOVER: # passed through from the host
    env_file: [callers.env, *source-settings, *destination-settings, *encryption-key]
    volumes: [*source-secrets, *destination-secrets]
    networks:
      default: { aliases: [console] } # your services reach the console at the same address either way
    depends_on:
      <<: [*set-up, *applied]
    ports: ["127.0.0.1:${CONSOLE_PORT:-8082}:8080"]

  # `docker compose --profile observability up --detach --wait`
  prometheus:
    <<: *infrastructure
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v2.53.3}
    profiles: [observability]
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus]
    volumes:
      - ../prometheus:/etc/prometheus:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"]
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:9090/-/ready"]
      interval: 60s
      timeout: 5s
      retries: 3
      start_period: 240s
      start_interval: 1s
  grafana:
    <<: *infrastructure
    image: ${GRAFANA_IMAGE:-grafana/grafana:11.5.2}
    profiles: [observability]
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD}
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana/dashboards:/etc/grafana/dashboards:ro
    depends_on:
      prometheus: { condition: service_healthy }
    ports: ["127.0.0.1:${GRAFANA_PORT:-3000}:3000"]
    restart: unless-stopped

volumes:
  postgres:
  kafka:
  prometheus:
