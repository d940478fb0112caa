#!/bin/bash
# Creates the databases and login roles when the data directory is initialized. The migrations grant
# their privileges. Each password is read from its variable, or from the file named by the same
# variable with a _FILE suffix.
set -euo pipefail
for name in {EBB,PIPELINE,CONSOLE,CDC,REGISTRY}_DB_PASSWORD; do
  file=${name}_FILE
  [ -z "${!file:-}" ] || printf -v "$name" %s "$(<"${!file}")"
  : "${!name:?set $name or $file}"
done
psql -v ON_ERROR_STOP=1 --no-psqlrc --username "$POSTGRES_USER" --dbname postgres \
  -v ebb="$EBB_DB_PASSWORD" -v pipeline="$PIPELINE_DB_PASSWORD" -v console="$CONSOLE_DB_PASSWORD" -v cdc="$CDC_DB_PASSWORD" \
  -v registry="$REGISTRY_DB_PASSWORD" <<'SQL'
CREATE ROLE ebb_pipeline NOLOGIN;
CREATE ROLE ebb_cdc NOLOGIN;
-- The owner of the tables, who makes the publication and the slot; REPLICATION is for the slot.
CREATE ROLE ebb LOGIN REPLICATION PASSWORD :'ebb';
CREATE ROLE pipeline LOGIN PASSWORD :'pipeline' IN ROLE ebb_pipeline;
CREATE ROLE console LOGIN PASSWORD :'console' IN ROLE ebb_pipeline;
-- Debezium and the relay: it reads Ebb's outbox, and nothing else.
CREATE ROLE cdc LOGIN REPLICATION PASSWORD :'cdc' IN ROLE ebb_cdc;
CREATE DATABASE ebb OWNER ebb;
REVOKE CONNECT ON DATABASE ebb FROM PUBLIC;
GRANT CONNECT ON DATABASE ebb TO ebb_pipeline, ebb_cdc;

CREATE ROLE registry LOGIN PASSWORD :'registry';
CREATE DATABASE registry OWNER registry;
REVOKE CONNECT ON DATABASE registry FROM PUBLIC;
SQL
