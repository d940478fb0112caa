# Captures the payment when the order ships. README.md corrects this file for the orders from before Ebb.
destination: capture
on: order.shipped
pivot: event
on_rejected: park
base_url: http://127.0.0.1:9000
idempotent: true
request:
  url: /payments/{{ from.authorize.id }}/capture
  body: {}
result:
  - succeeded: status == 200
undo: none
