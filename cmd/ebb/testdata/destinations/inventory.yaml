destination: inventory
on: OrderCreated
base_url: "${env:INVENTORY_URL}"
idempotent: true
request:
  method: POST
  url: /api/inventory/reserve
  body: { orderId: "{event:$.orderId}", shippingType: "{event:$.shippingType}" }
undo:
  method: DELETE
  url: /api/inventory/{reservationId}/release
  extract: { reservationId: "response:$.reservationId" }
retry: { base: 50ms, max: 200ms, max_attempts: 100 }
