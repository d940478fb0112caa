# Reserves stock for an order, in parallel with fraudCheck.
#
# Each destination reads its base URL from its own environment variable,
# NAME_URL, so that you can point one destination at its real
# API while the others stay simulated. There is no default: a missing variable
# blocks calls instead of sending orders to the wrong host.
destination: inventory
on: OrderCreated
base_url: "${env:INVENTORY_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  url: /api/inventory/reserve
  body:
    orderId: "{event:$.orderId}"
    customerId: "{event:$.customerId}"
    totalAmount: "{event:$.totalAmount}"
    currency: "{event:$.currency}"
    shippingType: "{event:$.shippingType}"
    createdAt: "{event:$.createdAt}"
undo:
  method: DELETE
  url: /api/inventory/{reservationId}/release
  extract:
    reservationId: "response:$.reservationId"
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/inventory/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# The 409 means that a duplicate of this request is still in progress. Declaring the 422 makes it
# count as a rejection even before any call has succeeded.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: out_of_stock }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
