# Adds the ledger handler and its database to docker-compose.yml. See ledger/README.md.
services:
  ledger:
    extends: { file: deploy/compose/handler.yml, service: handler }
    build: { context: ., target: ledger }
    environment:
      DATABASE_URL: postgres://postgres:ledger@ledger-db:5432/postgres?sslmode=disable
    depends_on:
      ledger-db: { condition: service_healthy }

  ledger-db:
    image: ${POSTGRES_IMAGE}
    attach: false
    environment:
      POSTGRES_PASSWORD: ledger # example only; no port is published
    volumes: ["ledger:/var/lib/postgresql/data"]
    logging: { driver: json-file, options: { max-size: 10m, max-file: "3" } }
    restart: unless-stopped
    healthcheck:
      test: ["CMD", "pg_isready", "-q", "-h", "127.0.0.1", "-U", "postgres"]
      start_period: 240s
      start_interval: 500ms

volumes:
  ledger:
