destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  body: { orderId: "{{ event.orderId }}" }
result:
  - succeeded: response.status == "paid"
routes:
  - url: /charges
    undo: none
