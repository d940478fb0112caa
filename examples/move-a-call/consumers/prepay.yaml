# Charges when the order is placed, as long as its switch is on.
destination: prepay
on: order.placed
when: true # the switch
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request: { url: /charges, body: { amount: "{{ event.total }}" } }
result:
  - rejected: status == 402
  - succeeded: status == 200
undo: { method: POST, url: "/charges/{{ response.id }}/refunds", result: [succeeded: status == 200] }
