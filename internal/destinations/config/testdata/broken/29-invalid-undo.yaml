destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
timeout: 5s
request:
  method: POST
  url: /charges
  body: { orderId: "{{ event.orderId }}", amount: "{{ event.totalAmount }}" }
result:
  - succeeded: response.status == "paid"
undo: nothing
