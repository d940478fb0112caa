destination: payments
on: order.placed
base_url: "${env:PAYMENTS_URL}"
idempotent: true
request: { url: /payments, body: { order: "{{ meta.aggregateId }}", amount: "{{ event.total }}" } }
result: [rejected: status == 402, succeeded: status == 200]
undo: { method: POST, url: /refunds, body: { order: "{{ meta.aggregateId }}" }, result: [succeeded: status == 200] }
