destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: PUT
  body: { orderId: "{event:$.orderId}" }
routes:
  - when: { path: "$.totalAmount", op: lt, value: 100 }
    url: /charges
    undo: none
  - when: { path: "$.totalAmount", op: gte, value: 100 }
    url: /reviewed-charges
    undo: none
