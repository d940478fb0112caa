destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
tls: { cert: /etc/ebb/tls.crt, key: "-----BEGIN PRIVATE KEY-----" }
request:
  method: POST
  url: /charges
  body: { orderId: "{event:$.orderId}", amount: "{event:$.totalAmount}" }
undo:
  method: POST
  url: /charges/{chargeId}/refunds
  extract: { chargeId: "response:$.charge.id" }
