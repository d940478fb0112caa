# Charges when the order ships, unless it was charged when it was placed.
destination: postpay
on: order.shipped
when: "!has(from.prepay)" # the guard
pivot: event
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request: { url: /charges, body: { amount: "{{ event.total }}" } }
result:
  - rejected: status == 402
  - succeeded: status == 200
undo: { method: POST, url: "/charges/{{ response.id }}/refunds", result: [succeeded: status == 200] }
