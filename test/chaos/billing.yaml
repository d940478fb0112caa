destination: billing
aggregate: order
on: OrderCreated
after: [fraudCheck, shipping]
base_url: "${env:BILLING_URL}"
idempotent: true
timeout: 3s
concurrency: 64
retry: { max_attempts: 4, max_elapsed: 1h, base: 50ms, max: 1s }
breaker: { after: 20, probe: 100ms, probe_max: 1s }
request:
  url: /api/billing
  body:
    orderId: "{{ event.orderId }}"
    customerId: "{{ event.customerId }}"
    amount: "{{ event.totalAmount }}"
    currency: "{{ event.currency }}"
result:
  - succeeded: response.status == "success"
  - pending: status == 202
  - rejected: status == 422 && response.code == "card_declined"
  - unknown: status == 409 && response.code == "in_progress"
lookup: &lookup
  url: /api/billing/by-key/{{ key }}
  consistency_delay: 3s
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - pending: response.status == "in_progress"
    - not_found: status == 404 && response.code == "not_found"
undo:
  method: POST
  url: /api/billing/{{ response.transaction.id }}/refund
  body: { amount: "{{ request.amount }}", currency: "{{ request.currency }}" }
  result:
    - succeeded: response.status == "undone"
    - pending: status == 202
    - unknown: status == 409 && response.code == "in_progress"
  lookup: *lookup
