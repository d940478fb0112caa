#!/usr/bin/env bash
# Copies your service's database from PRODUCTION_DSN to STAGING_DSN, without the rows of its outbox.
# If a table already exists in staging, the restore fails and changes nothing.
#
# Replace public.outbox with your outbox table. The * covers partitions whose names start with the
# table's. If Ebb shares a database with your service, also pass --exclude-schema=ebb to pg_dump.
set -euo pipefail

pg_dump "${PRODUCTION_DSN:?}" --format=custom --exclude-table-data='public.outbox*' --no-publications --no-subscriptions |
  pg_restore --dbname="${STAGING_DSN:?}" --single-transaction --no-owner --no-privileges
