# Refunds a returned item, from whichever charge the order has.
destination: refund
on: item.returned
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: "/charges/{{ has(from.prepay) ? from.prepay.id : from.postpay.id }}/refunds"
  body: { amount: "{{ event.amount }}" }
result:
  - succeeded: status == 200
undo: none
