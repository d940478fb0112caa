destination: billing
on: [OrderCreated, OrderStatusUpdated]
base_url: "${env:BILLING_URL}"
idempotent: true
timeout: 5s
request:
  method: POST
  url: /charges
  body: { orderId: "{{ event.orderId }}", amount: "{{ event.totalAmount }}" }
result:
  - succeeded: response.status == "paid"
undo:
  method: POST
  url: /charges/{{ response.charge.id }}/refunds
  result: [ { succeeded: status == 200 } ]
on_rejected: compensate
