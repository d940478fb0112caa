destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  body: { orderId: "{event:$.orderId}" }
routes:
  - when: { path: $.currency, op: eq, value: EUR }
    url: /euro
    undo:
      method: DELETE
      url: /euro/{event:$.orderId}
      by_key: true
  - url: /other
    undo:
      method: DELETE
      url: /other/{event:$.orderId}
