#!/bin/bash
# Creates the databases and login roles when the postgres image initializes its data directory. Each
# password is read from its variable, or from the file named by the same variable with a _FILE suffix.
# It is safe to run again.
set -euo pipefail
for name in {EBB,PIPELINE,CONSOLE,CDC,REGISTRY}_DB_PASSWORD; do
  file=${name}_FILE
  [ -z "${!file:-}" ] || printf -v "$name" %s "$(<"${!file}")"
  : "${!name:?set $name or $file}"
  export "${name?}"
done

psql --no-psqlrc --username "${POSTGRES_USER:-postgres}" --dbname postgres --file "$(dirname "${BASH_SOURCE[0]}")/roles.psql"

# The schema registry keeps its data on the same server.
psql -v ON_ERROR_STOP=1 --no-psqlrc --username "${POSTGRES_USER:-postgres}" --dbname postgres -v registry="$REGISTRY_DB_PASSWORD" <<'SQL'
-- Keeps passwords out of the server's log.
SET log_statement = none;
SET log_min_duration_statement = -1;
SET log_min_error_statement = panic;

SELECT format('CREATE ROLE registry LOGIN PASSWORD %L', :'registry') WHERE to_regrole('registry') IS NULL \gexec
SELECT 'CREATE DATABASE registry OWNER registry' WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'registry') \gexec
REVOKE CONNECT ON DATABASE registry FROM PUBLIC;
SQL
