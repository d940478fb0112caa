destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  url: /charges
  body: { orderId: "{{ event.orderId }}", amount: "{{ event.totalAmount }}" }
result:
  - succeeded: response.status == "paid"
undo:
  method: DELETE
  url: /charges/by-key/{{ event.orderId }}
  result: [ { succeeded: status == 200 } ]
  by_key: true
