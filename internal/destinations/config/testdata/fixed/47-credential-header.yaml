destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
auth: { bearer: "${env:BILLING_TOKEN}" }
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
