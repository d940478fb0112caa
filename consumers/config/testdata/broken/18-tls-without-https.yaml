destination: billing
on: OrderCreated
base_url: http://api.example.com
tls: { cert: /c, key: /k }
idempotent: true
timeout: 5s
request:
  method: POST
  url: /charges
  body: { orderId: "{event:$.orderId}", amount: "{event:$.totalAmount}" }
undo:
  method: POST
  url: /charges/{chargeId}/refunds
  extract: { chargeId: "response:$.charge.id" }
