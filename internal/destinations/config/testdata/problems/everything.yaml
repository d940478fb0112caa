# A file with an error on nearly every line.
destination: billing
on: []
aftr: [fraudCheck]
base_url: "ftp://example.com"
auth: { bearer: plain-text-token }
timeout: 5
concurrency: many
headers:
  Idempotency-Key: mine
  "X Y": 1
request:
  method: POST
  url: /charge
  body:
    orderId: "{{ event.orderId"
    amount: 1_000
    note: "{{ nothing }}"
routes:
  - when: from.fraudCheck.riskScore less 50
    url: "/api/billing"
    undo: &refund
      url: "/api/billing/{{ txn }}/refund"
      result: [ { rejected: status == 422 } ]
  - when: amount < 50
    url: "/x/../y"
    undo: *refund
  - url: "/last"
  - url: "/never"
    undo: none
retry: { max_attempts: 0, retry_after: { format: hours } }
on_rejected: retry
