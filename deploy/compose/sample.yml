# Adds the sample order service, its Go handler and the simulator to ebb.yml, and builds the images
# from this repository.

x-built-locally: &built-locally
  pull_policy: never # the migrate service builds the image

x-container: &container
  <<: *built-locally
  image: ${EBB_IMAGE}
  logging: { driver: json-file, options: { max-size: 10m, max-file: "3" } }
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-running: &running
  restart: unless-stopped
  stop_grace_period: 11m
  healthcheck:
    test: ["CMD", "/usr/local/bin/ebb", "admin", "ready"]
    interval: 60s
    timeout: 5s
    retries: 3
    start_period: 240s
    start_interval: 500ms

x-service: &service
  <<: [*container, *running]

x-env: &env
  EBB_NAMESPACE: ${EBB_NAMESPACE}
  EBB_BROKERS: kafka:9092
  EBB_REGISTRY_URL: http://registry:8080/apis/ccompat/v7
  EBB_SIMULATOR_URL: http://simulator:8090

# The sample order service has its own database, and no access to Ebb's.
x-producer-env: &producer-env
  <<: *env
  SAMPLE_DSN: postgres://producer:${PRODUCER_DB_PASSWORD}@postgres:5432/orders?sslmode=disable

# Services that read sources/orders.yaml.
x-source-reader: &source-reader
  <<: *built-locally
  environment:
    SAMPLE_DSN: postgres://orders_cdc:${ORDERS_CDC_DB_PASSWORD}@postgres:5432/orders?sslmode=disable
    EBB_SIMULATOR_URL: http://simulator:8090

x-set-up: &set-up
  migrate: { condition: service_completed_successfully }

services:
  postgres:
    environment: # for deploy/postgres/sample.sh
      PRODUCER_DB_PASSWORD: ${PRODUCER_DB_PASSWORD}
      ORDERS_CDC_DB_PASSWORD: ${ORDERS_CDC_DB_PASSWORD}
  connect:
    environment:
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PASSWORD_ORDER=${ORDERS_CDC_DB_PASSWORD}
  migrate:
    <<: *source-reader
    build:
      context: ../..
      args: { VERSION: "${VERSION:-}" }
  # Unlike a project's job, this watcher applies each file as soon as it is saved.
  apply:
    <<: [*source-reader, *running]
    command: [apply, --watch, --partitions=12, --by=file watcher]
    depends_on:
      producer-migrate: { condition: service_completed_successfully }
  relay:
    <<: *source-reader
  monitor:
    <<: *source-reader
    depends_on:
      apply: { condition: service_healthy, required: true }
  console:
    <<: *built-locally
  consumers:
    <<: *built-locally
    env_file: !override # later files override earlier ones
      - simulator.env
      - callers.env
      - &destination-settings { path: ../../secrets/destinations.env, required: false }
      - &encryption-key { path: ../../secrets/encryption.env, required: false }
  compensator:
    <<: *built-locally
    env_file: !override
      - simulator.env
      - callers.env
      - &source-settings { path: ../../secrets/sources.env, required: false }
      - *destination-settings
      - *encryption-key
  all:
    <<: *source-reader
    env_file: !override
      - simulator.env
      - callers.env
      - *source-settings
      - *destination-settings
      - *encryption-key

  # The sample's Go handler. Like your own, it is a separate program with its own image and secrets.
  inventory:
    extends: { file: handler.yml, service: handler }
    image: ${EBB_IMAGE}-inventory
    pull_policy: never
    build:
      context: ../..
      target: inventory
      args: { VERSION: "${VERSION:-}" } # as for migrate, so that both images share the build stage
    env_file:
      - simulator.env
      - { path: ../../secrets/handlers/inventory.env, required: false }

  producer-migrate:
    <<: *container
    command: [run, producer, migrate]
    environment: *producer-env
    restart: on-failure:3
    depends_on: *set-up

  # The sample order service. Ebb delivers its orders only if sources/orders.yaml exists.
  producer:
    <<: *service
    command:
      - run
      - producer
      - --public-url=http://127.0.0.1:${EBB_PORT}
      - --console-url=${EBB_CONSOLE_URL:-http://127.0.0.1:${CONSOLE_PORT}}
    environment:
      <<: *producer-env
      EBB_HTTP: 0.0.0.0:8080
      EBB_OPS: 0.0.0.0:8081
      EBB_ALLOW_ANYONE: "true" # the port is published on loopback only
      OTEL_EXPORTER_OTLP_ENDPOINT: # passed through from the host, for tracing
      OTEL_EXPORTER_OTLP_HEADERS:
    depends_on:
      # Orders that are placed before their source is applied need an operator's decision. A stack has either the
      # monitor or `all`, and each starts only after that.
      monitor: { condition: service_started, required: false }
      all: { condition: service_healthy, required: false }
      console: { condition: service_healthy, required: false } # the printed addresses must work
      simulator: { condition: service_healthy }
    ports: ["127.0.0.1:${EBB_PORT}:8080"]

  # The simulated destinations, which keep their own ledger.
  simulator:
    <<: *service
    command: [run, simulator]
    environment:
      EBB_HTTP: 0.0.0.0:8090
      EBB_OPS: 0.0.0.0:8090 # one port serves both the API and health checks
      EBB_SIMULATOR_LEDGER: /var/lib/ebb/simulator.ledger
    volumes: ["simulator:/var/lib/ebb"]
    ports: ["127.0.0.1:${SIMULATOR_PORT}:8090"]
    depends_on: *set-up # migrate builds the image

  # `docker compose run --rm demo --orders 100`
  demo:
    <<: *container
    profiles: [demo]
    entrypoint: [/usr/local/bin/ebb, run, demo]
    environment:
      <<: *env
      EBB_DSN: postgres://pipeline:${PIPELINE_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable # to read the steps of its orders
      EBB_URL: http://producer:8080

volumes:
  simulator:
