# Reserves stock for an order; runs beside fraudCheck.
#
# The address comes from the environment: every destination has a variable of
# its own, NAME_URL in capitals, so that one of them can be pointed at its real
# API while the others stay simulated. There is no default: a missing variable
# stops the calls instead of sending orders to a wrong place.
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
# What may have happened is asked for before anything is undone.
lookup:
  url: /api/inventory/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# What a response means where its status does not say it: a gateway may have sent the request twice, and the answer to the first is on its way;
# and a rejection counts from the first order on.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: out_of_stock }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
