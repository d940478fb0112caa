# Adds the ledger handler and its database to docker-compose.yml. See README.md in this directory.
x-logging: &logging { driver: json-file, options: { max-size: 10m, max-file: "3" } }

services:
  ledger:
    build: { context: ., target: ledger }
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      EBB_DSN: postgres://pipeline:${PIPELINE_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable
      EBB_NAMESPACE: ${EBB_NAMESPACE}
      EBB_DEPLOYMENT: ${COMPOSE_PROJECT_NAME}
      EBB_BROKERS: kafka:9092
      EBB_REGISTRY_URL: http://registry:8080/apis/ccompat/v7
      EBB_OPS: 0.0.0.0:8081
      DATABASE_URL: postgres://postgres:ledger@ledger-db:5432/postgres?sslmode=disable
    logging: *logging
    restart: unless-stopped
    # Covers the longest timeout that a call can have. An idle service exits at once.
    stop_grace_period: 11m
    healthcheck:
      test: ["CMD", "/usr/local/bin/ebb", "admin", "ready"]
      start_period: 240s
      start_interval: 500ms
    depends_on:
      migrate: { condition: service_completed_successfully }
      ledger-db: { condition: service_healthy }

  ledger-db:
    image: ${POSTGRES_IMAGE}
    attach: false
    environment:
      POSTGRES_PASSWORD: ledger # example only; no port is published
    volumes: ["ledger:/var/lib/postgresql/data"]
    logging: *logging
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "pg_isready", "-q", "-h", "127.0.0.1", "-U", "postgres"]
      start_period: 240s
      start_interval: 500ms

volumes:
  ledger:
