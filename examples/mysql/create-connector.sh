#!/usr/bin/env bash
# Creates or updates the connector on the Kafka Connect worker at CONNECT_URL. The worker needs
# Debezium's MySQL plugin, the env configuration provider and the variable MYSQL_PASSWORD.
#
# The connector sends all event types to one topic, keyed by order, so a cancel cannot overtake its
# order. Its snapshot mode no_data skips the rows that are already in the table.
set -euo pipefail

cd "$(dirname "$0")"
curl -fsS -X PUT "${CONNECT_URL:?}/connectors/shop-outbox/config" -H 'Content-Type: application/json' -d @connector.json
