# Replaces Ebb's services with Restate and the workflow. The benchmark adds this file to docker-compose.yml.
services:
  restate:
    image: debian:13-slim
    command: [/restate-server]
    environment:
      RESTATE_NODE_NAME: n1
      RESTATE_BASE_DIR: /data
      RESTATE_DEFAULT_NUM_PARTITIONS: 1 # on two cores, this is faster than four
      RESTATE_WORKER__INVOKER__CONCURRENT_INVOCATIONS_LIMIT: ${RESTATE_CONCURRENCY}
      RESTATE_DISABLE_TELEMETRY: "true"
      RESTATE_LOG_FILTER: warn
      RESTATE_LOG_FORMAT: compact
    volumes: ["${RESTATE_SERVER}:/restate-server:ro", "restate:/data"]
    ports: ["127.0.0.1:0:9070", "127.0.0.1:0:8080"]
  workflow:
    image: debian:13-slim
    command: [/workflow]
    environment:
      API_URL: ${API_URL}
      SAMPLE_DSN: postgres://producer:${PRODUCER_DB_PASSWORD}@postgres:5432/orders?sslmode=disable&pool_max_conns=10
      GOGC: 400 # as for Ebb
    volumes: ["./workflow:/workflow:ro"]
    ports: ["127.0.0.1:0:9081"]

volumes:
  restate:
