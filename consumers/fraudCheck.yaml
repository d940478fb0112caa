# Scores an order's risk, in parallel with inventory. It is read-only, so there
# is nothing to undo.
destination: fraudCheck
on: OrderCreated
base_url: "${env:FRAUDCHECK_URL}"
idempotent: { same_response: true } # read-only, so any response is final
timeout: 5s
concurrency: 64
request:
  method: POST
  url: /api/fraud/check
  body:
    orderId: "{event:$.orderId}"
    customerId: "{event:$.customerId}"
    totalAmount: "{event:$.totalAmount}"
    currency: "{event:$.currency}"
undo: none
# The 409 means that a duplicate of this request is still in progress. Declaring the 422 makes it
# count as a rejection even before any call has succeeded.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: fraud_declined }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, fallback: 2s, cap: 10s } }
