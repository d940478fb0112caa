# Adds the sample order service and its Go handler to deploy/compose/recover, which sources this file.
services+=(producer inventory)
jobs+=(producer-migrate)

# A restored database would give the IDs of its lost orders to new ones. The Unix time in
# microseconds exceeds every ID so far, even if one backup is restored twice.
recover_own_services() {
  step "Advancing the sample's order IDs"
  run producer-migrate >/dev/null
  compose exec -T postgres psql -X -U postgres -d orders -v ON_ERROR_STOP=1 >/dev/null <<'SQL'
SELECT setval('orders.orders_id_seq', greatest(last_value, (extract(epoch FROM now()) * 1000000)::bigint)) FROM orders.orders_id_seq;
SQL
}
