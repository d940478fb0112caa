destination: inventory
on: OrderCreated
base_url: "${env:INVENTORY_URL}"
idempotent: true
request:
  method: POST
  url: /api/inventory/reserve
  body: { orderId: "{{ event.orderId }}", shippingType: "{{ event.shippingType }}" }
result:
  - succeeded: response.status == "reserved"
  - rejected: status == 422 && response.code == "out_of_stock"
undo:
  method: DELETE
  url: /api/inventory/{{ response.reservationId }}/release
  result:
    - succeeded: response.status == "undone"
retry: { base: 50ms, max: 200ms, max_attempts: 100 }
