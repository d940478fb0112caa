destination: billing
on: OrderCreated
after: inventory
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  body: { customerId: "{event:$.customerId}", amount: "{event:$.totalAmount}", currency: "{event:$.currency}" }
routes:
  - when: { path: $.customerId, op: ne, value: c-5 }
    url: /api/billing
    undo:
      method: POST
      url: /api/billing/{transactionId}/refund
      extract: { transactionId: "response:$.transaction.id" }
      body: { reason: order_failed }
otherwise: park
