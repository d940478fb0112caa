# Runs Ebb as one process, without Kafka Connect or the watcher. Each `up` migrates the database, applies the
# project's files and then starts the service `all`. See docs/guides/one-process.md.
#
#   docker compose --file docker-compose.yml --file deploy/compose/all.yml up --detach --wait
#
# Do not combine it with relay.yml, scale.yml or secure.yml.

x-replaced: &replaced
  profiles: [separate]

services:
  connect: *replaced
  relay: *replaced
  console: *replaced
  consumers: *replaced
  compensator: *replaced
  monitor: *replaced

  migrate:
    environment: { EBB_CONNECT_URL: "" }
  # A faulty file fails `up`, and `docker compose logs apply` says why.
  apply:
    command: [apply, --partitions=12, --by=docker compose up]
    environment: { EBB_CONNECT_URL: "" }
    restart: "no"
    healthcheck: { disable: true }
    depends_on:
      connect: { condition: service_healthy, required: false }
  all:
    profiles: !reset []

  prometheus:
    command: [--config.file=/etc/prometheus/all.yml, --storage.tsdb.path=/prometheus]
