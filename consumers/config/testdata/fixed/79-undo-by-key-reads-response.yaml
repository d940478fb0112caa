destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  url: /charges
  body: { orderId: "{event:$.orderId}", amount: "{event:$.totalAmount}" }
undo:
  method: DELETE
  url: /charges/by-key/{event:$.orderId}
  by_key: true
