# The service that each Go handler extends. It is the consumers of ebb.yml without the destinations'
# secrets. A handler adds its image and its own secrets.
#
# Do not extend the consumers instead: Compose would add their env_file and volumes to the handler's.
services:
  handler:
    labels: { dev.ebb.stack: "true" }
    logging:
      driver: json-file
      options: { max-size: 10m, max-file: "3" }
    extra_hosts: ["host.docker.internal:host-gateway"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      EBB_NAMESPACE: ${EBB_NAMESPACE:-}
      EBB_DEPLOYMENT: ${COMPOSE_PROJECT_NAME}
      EBB_BROKERS: kafka:9092
      EBB_REGISTRY_URL: http://registry:8080/apis/ccompat/v7
      EBB_OPS: 0.0.0.0:8081
      OTEL_EXPORTER_OTLP_ENDPOINT:
      OTEL_EXPORTER_OTLP_HEADERS:
      EBB_DSN: postgres://pipeline:${PIPELINE_DB_PASSWORD}@postgres:5432/ebb?sslmode=disable
    env_file:
      - { path: ../../secrets/encryption.env, required: false }
    restart: unless-stopped
    stop_grace_period: 11m
    healthcheck:
      test: ["CMD", "/usr/local/bin/ebb", "admin", "ready"]
      interval: 60s
      timeout: 5s
      retries: 3
      start_period: 240s
      start_interval: 500ms
    depends_on:
      migrate: { condition: service_completed_successfully }
