# Adds the sample order service to deploy/compose/recover, which sources this file.
services+=(producer)
jobs+=(producer-migrate)

# Otherwise, `ebb recover` would list the orders that the sample's database lacks as lost.
recover_own_services() {
  step "Recovering the sample's orders"
  run producer-migrate >/dev/null
  run producer-migrate run producer recover
}
