destination: inventory
aggregate: order
on: OrderCreated
base_url: "${env:INVENTORY_URL}"
idempotent: true
timeout: 3s
concurrency: 64
retry: { max_attempts: 4, max_elapsed: 1h, base: 50ms, max: 1s }
breaker: { after: 20, probe: 100ms, probe_max: 1s }
request:
  url: /api/inventory/reserve
  body: { orderId: "{{ event.orderId }}", customerId: "{{ event.customerId }}" }
result:
  - succeeded: response.status == "reserved"
  - pending: status == 202
  - rejected: status == 422 && response.code == "out_of_stock"
  - unknown: status == 409 && response.code == "in_progress"
lookup: &lookup
  url: /api/inventory/by-key/{{ key }}
  consistency_delay: 3s
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - pending: response.status == "in_progress"
    - not_found: status == 404 && response.code == "not_found"
undo:
  method: DELETE
  url: /api/inventory/{{ response.reservationId }}/release
  result:
    - succeeded: response.status == "undone"
    - pending: status == 202
    - unknown: status == 409 && response.code == "in_progress"
  lookup: *lookup
