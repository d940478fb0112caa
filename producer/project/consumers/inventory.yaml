# Reserves stock for an order, in parallel with fraudCheck.
#
# Each destination reads its base URL from its own environment variable,
# NAME_URL, so that you can point one destination at its real
# API while the others stay simulated. There is no default: a missing variable
# blocks calls instead of sending orders to the wrong host.
destination: inventory
aggregate: order
on: OrderCreated
base_url: "${env:INVENTORY_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  url: /api/inventory/reserve
  body:
    orderId: "{{ event.orderId }}"
    customerId: "{{ event.customerId }}"
    totalAmount: "{{ event.totalAmount }}"
    currency: "{{ event.currency }}"
    shippingType: "{{ event.shippingType }}"
    createdAt: "{{ event.createdAt }}"
undo:
  method: DELETE
  url: /api/inventory/{{ response.reservationId }}/release
  result:
    - succeeded: response.status == "undone"
result:
  - succeeded: response.status == "reserved"
  - rejected: status == 422 && response.code == "out_of_stock"
  - unknown: status == 409 && response.code == "in_progress" # a duplicate is being processed
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/inventory/by-key/{{ key }}
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - not_found: status == 404 && response.code == "not_found"
  consistency_delay: 10s
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
