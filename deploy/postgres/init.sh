#!/bin/bash
# Creates the databases and login roles when the data directory is initialized. The migrations grant
# their privileges. Each password is read from its variable, or from the file named by the same
# variable with a _FILE suffix.
set -euo pipefail
for name in {EBB,PRODUCER,PIPELINE,CONSOLE,CDC,REGISTRY}_DB_PASSWORD; do
  file=${name}_FILE
  [ -z "${!file:-}" ] || printf -v "$name" %s "$(<"${!file}")"
done
: "${EBB_DB_PASSWORD:?}" "${PRODUCER_DB_PASSWORD:?}" "${PIPELINE_DB_PASSWORD:?}" "${CONSOLE_DB_PASSWORD:?}" "${CDC_DB_PASSWORD:?}" "${REGISTRY_DB_PASSWORD:?}"
psql -v ON_ERROR_STOP=1 --no-psqlrc --username "$POSTGRES_USER" --dbname postgres \
  -v ebb="$EBB_DB_PASSWORD" -v producer="$PRODUCER_DB_PASSWORD" -v pipeline="$PIPELINE_DB_PASSWORD" -v console="$CONSOLE_DB_PASSWORD" \
  -v cdc="$CDC_DB_PASSWORD" -v registry="$REGISTRY_DB_PASSWORD" <<'SQL'
CREATE ROLE ebb_producer NOLOGIN;
CREATE ROLE ebb_pipeline NOLOGIN;
CREATE ROLE ebb_cdc NOLOGIN;
-- The owner of the tables, who makes the publication and the slot; REPLICATION is for the slot.
CREATE ROLE ebb LOGIN REPLICATION PASSWORD :'ebb';
CREATE ROLE producer LOGIN PASSWORD :'producer' IN ROLE ebb_producer;
CREATE ROLE pipeline LOGIN PASSWORD :'pipeline' IN ROLE ebb_pipeline;
-- People create orders and move sagas there.
CREATE ROLE console LOGIN PASSWORD :'console' IN ROLE ebb_producer, ebb_pipeline;
-- The connector: reads the outboxes, and nothing else.
CREATE ROLE cdc LOGIN REPLICATION PASSWORD :'cdc' IN ROLE ebb_cdc;
CREATE ROLE registry LOGIN PASSWORD :'registry';
CREATE DATABASE ebb OWNER ebb;
CREATE DATABASE registry OWNER registry;
REVOKE CONNECT ON DATABASE ebb, registry FROM PUBLIC;
GRANT CONNECT ON DATABASE ebb TO ebb_producer, ebb_pipeline, ebb_cdc;
SQL
