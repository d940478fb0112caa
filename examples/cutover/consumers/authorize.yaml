# Authorizes an order's payment.
destination: authorize
on: order.placed
base_url: http://127.0.0.1:9000
idempotent: true
request: { url: /payments, body: {} }
result:
  - succeeded: status == 200
undo:
  method: POST
  url: /payments/{{ response.id }}/void
  body: {}
  result:
    - succeeded: status == 200
