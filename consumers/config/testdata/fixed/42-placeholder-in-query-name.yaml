destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
timeout: 5s
request:
  method: POST
  url: "/charges?a={event:$.a}"
  body: { orderId: "{event:$.orderId}", amount: "{event:$.totalAmount}" }
undo:
  method: POST
  url: /charges/{chargeId}/refunds
  extract: { chargeId: "response:$.charge.id" }
