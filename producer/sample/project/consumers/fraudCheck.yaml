# Scores an order's risk, in parallel with inventory. It is read-only, so there
# is nothing to undo.
destination: fraudCheck
aggregate: order
on: OrderCreated
base_url: "${env:FRAUDCHECK_URL}"
idempotent: { same_response: true } # read-only, so any response is final
timeout: 5s
concurrency: 64
request:
  method: POST
  url: /api/fraud/check
  body:
    orderId: "{{ event.orderId }}"
    customerId: "{{ event.customerId }}"
    totalAmount: "{{ event.totalAmount }}"
    currency: "{{ event.currency }}"
undo: none
result:
  - succeeded: has(response.riskScore)
  - rejected: status == 422 && response.code == "fraud_declined"
  - unknown: status == 409 && response.code == "in_progress" # a duplicate is being processed
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, fallback: 2s, cap: 10s } }
