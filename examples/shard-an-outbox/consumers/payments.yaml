destination: payments
on: order.placed
base_url: "${env:PAYMENTS_URL}"
idempotent: true
# The API allows 100 calls a second, and each installation gets half of them.
rate_limit: { per_second: 50, burst: 1 }
request: { url: /payments, body: { order: "{{ meta.aggregateId }}", amount: "{{ event.total }}" } }
result: [rejected: status == 402, succeeded: status == 200]
undo: { method: POST, url: /refunds, body: { order: "{{ meta.aggregateId }}" }, result: [succeeded: status == 200] }
