# This API has no lookup endpoint.
destination: shipping
aggregate: order
on: OrderCreated
after: inventory
base_url: "${env:SHIPPING_URL}"
idempotent: true
timeout: 3s
concurrency: 64
retry: { max_attempts: 4, max_elapsed: 1h, base: 50ms, max: 1s }
breaker: { after: 20, probe: 100ms, probe_max: 1s }
request:
  url: /api/domestic-shipping
  body: { orderId: "{{ event.orderId }}", customerId: "{{ event.customerId }}" }
result:
  - succeeded: response.status == "confirmed"
  - rejected: status == 422 && response.code == "address_undeliverable"
  - unknown: status == 409 && response.code == "in_progress"
undo:
  method: POST
  url: /api/domestic-shipping/{{ response.shipmentId }}/cancel
  result:
    - succeeded: response.status == "undone"
    - unknown: status == 409 && response.code == "in_progress"
