# Charges the card at once.
destination: charge
on: order.placed
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request: { url: /charges, body: { order: "{{ meta.aggregateId }}", amount: "{{ event.total }}" } }
result: [rejected: status == 402, succeeded: status == 201]
undo: { method: POST, url: "/charges/{{ response.id }}/refund", result: [succeeded: status == 201] }
