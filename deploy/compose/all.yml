# Runs Ebb as one process, the service `all`, without Kafka Connect. See docs/guides/deploy.md.
#
#   COMPOSE_FILE=docker-compose.yml:deploy/compose/all.yml deploy/compose/deploy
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
  # This stays a job, even if an earlier file makes it a watcher.
  apply:
    command: [apply, --partitions=12, --by=docker compose up]
    environment: { EBB_CONNECT_URL: "" }
    restart: "no"
    healthcheck: { disable: true }
  all:
    profiles: !reset []

  prometheus:
    command: [--config.file=/etc/prometheus/all.yml, --storage.tsdb.path=/prometheus]
