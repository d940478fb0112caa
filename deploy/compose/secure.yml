# Runs the stack with TLS and authentication. Kafka uses TLS, SCRAM and per-user ACLs, and
# PostgreSQL uses TLS (verify-full). The schema registry and the Kafka Connect REST API are on an
# internal network. See docs/guides/deploy.md.
#
#   docker compose --file docker-compose.yml --file deploy/compose/secure.yml up --detach --build --wait
#
# Certificates and passwords are generated on first start and stored in one volume per container.
# They never appear in the repository, a container's settings or a command line.

x-secrets-ready: &secrets-ready
  secrets: { condition: service_completed_successfully }

x-kafka-client: &kafka-client
  EBB_KAFKA_CA: /run/ebb/ca.pem
  EBB_KAFKA_PASSWORD_FILE: /run/ebb/kafka-password

x-secure: &secure
  build: { context: ., target: secure }
  image: ${EBB_IMAGE}-secure
  pull_policy: never
  user: "0:0" # new volumes are owned by root
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: on-failure:3
  logging: { driver: json-file, options: { max-size: 10m, max-file: "3" } }

x-pipeline: &pipeline
  networks: [default, inside]
  environment: &pipeline-env
    <<: *kafka-client
    EBB_KAFKA_USER: pipeline
    EBB_DSN: postgres://pipeline@postgres:5432/ebb?sslmode=verify-full&sslrootcert=/run/ebb/ca.pem&passfile=/run/ebb/pgpass
  volumes: ["pipeline:/run/ebb:ro"]

x-owner-env: &owner-env
  EBB_DSN: postgres://ebb@postgres:5432/ebb?sslmode=verify-full&sslrootcert=/run/ebb/ca.pem&passfile=/run/ebb/pgpass
  SAMPLE_DSN: postgres://orders_cdc@postgres:5432/orders?sslmode=verify-full&sslrootcert=/run/ebb/ca.pem&passfile=/run/ebb/pgpass

# Owns the tables and may create Kafka topics.
x-setup: &setup
  networks: [default, inside]
  environment:
    <<: *owner-env
    EBB_KAFKA_CA: /run/setup/ca.pem
    EBB_KAFKA_PASSWORD_FILE: /run/setup/kafka-password
    EBB_KAFKA_USER: setup
  volumes: ["owner:/run/ebb:ro", "setup:/run/setup:ro"]

x-sample: &sample
  networks: [default, inside]
  environment:
    <<: *kafka-client
    EBB_KAFKA_USER: producer
    SAMPLE_DSN: postgres://producer@postgres:5432/orders?sslmode=verify-full&sslrootcert=/run/ebb/ca.pem&passfile=/run/ebb/pgpass
  volumes: ["producer:/run/ebb:ro"]

services:
  secrets:
    <<: *secure
    command: [secrets, /secrets]
    network_mode: none
    volumes:
      - kafka-secrets:/secrets/kafka
      - grants:/secrets/grants
      - postgres-secrets:/secrets/postgres
      - registry-secrets:/secrets/registry
      - connect-secrets:/secrets/connect
      - setup:/secrets/setup
      - owner:/secrets/owner
      - producer:/secrets/producer
      - pipeline:/secrets/pipeline
      - relay:/secrets/relay
      - console:/secrets/console
      - monitor:/secrets/monitor
  # Creates the Kafka users and their ACLs.
  grants:
    <<: *secure
    command: [grants, --brokers=kafka:9095, /run/ebb]
    environment: { EBB_NAMESPACE: "${EBB_NAMESPACE}" }
    volumes: ["grants:/run/ebb:ro"]
    depends_on:
      kafka: { condition: service_healthy }

  postgres:
    # PostgreSQL requires a key file that only its own user can read.
    entrypoint:
      - bash
      - -c
      - >-
        install -d -m 700 -o postgres /var/lib/postgresql/tls &&
        install -m 600 -o postgres /run/ebb/server.crt /run/ebb/server.key /var/lib/postgresql/tls/ &&
        POSTGRES_PASSWORD=$$(cat /run/ebb/postgres) exec docker-entrypoint.sh "$$@"
      - --
    command:
      - postgres
      - -cwal_level=logical
      - -cmax_slot_wal_keep_size=4GB
      - -cmax_connections=200
      - -cmax_locks_per_transaction=128
      - -cjit=off
      - -cssl=on
      - -cssl_cert_file=/var/lib/postgresql/tls/server.crt
      - -cssl_key_file=/var/lib/postgresql/tls/server.key
      - -cssl_min_protocol_version=TLSv1.2
      - -chba_file=/etc/ebb/pg_hba.conf
    networks: [default, inside]
    environment:
      POSTGRES_PASSWORD: !reset null
      EBB_DB_PASSWORD: !reset null
      PRODUCER_DB_PASSWORD: !reset null
      PIPELINE_DB_PASSWORD: !reset null
      CONSOLE_DB_PASSWORD: !reset null
      CDC_DB_PASSWORD: !reset null
      ORDERS_CDC_DB_PASSWORD: !reset null
      REGISTRY_DB_PASSWORD: !reset null
      EBB_DB_PASSWORD_FILE: /run/ebb/ebb
      PRODUCER_DB_PASSWORD_FILE: /run/ebb/producer
      PIPELINE_DB_PASSWORD_FILE: /run/ebb/pipeline
      CONSOLE_DB_PASSWORD_FILE: /run/ebb/console
      CDC_DB_PASSWORD_FILE: /run/ebb/cdc
      ORDERS_CDC_DB_PASSWORD_FILE: /run/ebb/orders_cdc
      REGISTRY_DB_PASSWORD_FILE: /run/ebb/registry
    volumes:
      - postgres-secrets:/run/ebb:ro
      - ./deploy/compose/secure/pg_hba.conf:/etc/ebb/pg_hba.conf:ro
    depends_on: *secrets-ready

  kafka:
    environment:
      # Clients authenticate with SCRAM. Brokers and the administrator, who creates the SCRAM users,
      # use certificates.
      KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094,BROKER://:9095
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka:9092,HOST://127.0.0.1:${KAFKA_PORT},BROKER://kafka:9095
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:SASL_SSL,HOST:SASL_SSL,BROKER:SSL,CONTROLLER:SSL
      KAFKA_INTER_BROKER_LISTENER_NAME: BROKER
      KAFKA_LISTENER_NAME_BROKER_SSL_CLIENT_AUTH: required
      KAFKA_LISTENER_NAME_CONTROLLER_SSL_CLIENT_AUTH: required
      KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512
      KAFKA_LISTENER_NAME_INTERNAL_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
      KAFKA_LISTENER_NAME_HOST_SCRAM___SHA___512_SASL_JAAS_CONFIG: org.apache.kafka.common.security.scram.ScramLoginModule required;
      KAFKA_SSL_KEYSTORE_TYPE: PEM
      KAFKA_SSL_KEYSTORE_LOCATION: /run/ebb/kafka.pem
      KAFKA_SSL_TRUSTSTORE_TYPE: PEM
      KAFKA_SSL_TRUSTSTORE_LOCATION: /run/ebb/ca.pem
      KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
      KAFKA_SUPER_USERS: User:CN=kafka;User:CN=admin
    volumes: ["kafka-secrets:/run/ebb:ro"]
    depends_on: *secrets-ready

  registry:
    networks: !override [inside]
    environment:
      APICURIO_DATASOURCE_URL: jdbc:postgresql://postgres:5432/registry?sslmode=verify-full&sslrootcert=/run/ebb/ca.pem
      APICURIO_DATASOURCE_PASSWORD: !reset null
      SMALLRYE_CONFIG_LOCATIONS: /run/ebb/registry.properties
    ports: !reset []
    volumes: ["registry-secrets:/run/ebb:ro"]

  connect:
    # The connectors refer to their passwords as variables of the worker.
    entrypoint:
      - bash
      - -c
      - >-
        export ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PASSWORD=$$(cat /run/ebb/cdc-password) &&
        export ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PASSWORD_ORDER=$$(cat /run/ebb/orders_cdc-password) &&
        exec /docker-entrypoint.sh start
    environment:
      - KAFKA_OPTS=-Duser.home=/run/ebb # the PostgreSQL driver trusts .postgresql/root.crt in this directory
      - CONNECT_SECURITY_PROTOCOL=SASL_SSL
      - CONNECT_SASL_MECHANISM=SCRAM-SHA-512
      - CONNECT_SASL_JAAS_CONFIG=$${directory:/run/ebb:kafka-jaas}
      - CONNECT_SSL_TRUSTSTORE_TYPE=PEM
      - CONNECT_SSL_TRUSTSTORE_LOCATION=/run/ebb/ca.pem
      - CONNECT_PRODUCER_SECURITY_PROTOCOL=SASL_SSL
      - CONNECT_PRODUCER_SASL_MECHANISM=SCRAM-SHA-512
      - CONNECT_PRODUCER_SASL_JAAS_CONFIG=$${directory:/run/ebb:kafka-jaas}
      - CONNECT_PRODUCER_SSL_TRUSTSTORE_TYPE=PEM
      - CONNECT_PRODUCER_SSL_TRUSTSTORE_LOCATION=/run/ebb/ca.pem
      - CONNECT_CONFIG_PROVIDERS=env,directory
      - CONNECT_CONFIG_PROVIDERS_DIRECTORY_CLASS=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      - CONNECT_CONFIG_PROVIDERS_DIRECTORY_PARAM_ALLOWED_PATHS=/run/ebb
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PASSWORD=
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_PASSWORD_ORDER=
      - ${EBB_NAMESPACE:+${EBB_NAMESPACE}_}EBB_CDC_SSLMODE=verify-full
    ports: !reset [] # it has no authentication
    volumes: ["connect-secrets:/run/ebb:ro"]
    depends_on:
      grants: { condition: service_completed_successfully }

  migrate:
    <<: *setup
    depends_on:
      grants: { condition: service_completed_successfully }
  apply:
    <<: *setup
  producer-migrate:
    <<: *sample
  producer:
    <<: *sample
  simulator:
    environment: { EBB_DSN: none }
  demo:
    <<: *pipeline
  relay:
    environment:
      <<: [*kafka-client, *owner-env]
      EBB_KAFKA_USER: relay
      EBB_DSN: postgres://cdc@postgres:5432/ebb?sslmode=verify-full&sslrootcert=/run/ebb/ca.pem&passfile=/run/ebb/pgpass
    volumes: ["relay:/run/ebb:ro"]
  console:
    networks: [default, inside]
    environment:
      <<: *kafka-client
      EBB_KAFKA_USER: console
      EBB_DSN: postgres://console@postgres:5432/ebb?sslmode=verify-full&sslrootcert=/run/ebb/ca.pem&passfile=/run/ebb/pgpass
    volumes: ["console:/run/ebb:ro"]
  consumers:
    <<: *pipeline
  inventory:
    <<: *pipeline
  compensator:
    <<: *pipeline
  monitor:
    networks: [default, inside] # for `docker compose exec monitor ebb status --all`
    environment:
      <<: [*kafka-client, *owner-env]
      EBB_KAFKA_USER: monitor
    volumes: ["monitor:/run/ebb:ro"]

networks:
  # An internal network with no route in or out.
  inside: { internal: true }

volumes:
  kafka-secrets:
  grants:
  postgres-secrets:
  registry-secrets:
  connect-secrets:
  setup:
  owner:
  producer:
  pipeline:
  relay:
  console:
  monitor:
