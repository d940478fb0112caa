# Scores the risk of an order; runs beside inventory. It only reads, so there
# is nothing to undo.
destination: fraudCheck
on: OrderCreated
base_url: "${env:FRAUDCHECK_URL}"
idempotent: { same_response: true } # it only reads: each response is the result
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
# What a response means where its status does not say it: a gateway may have sent the request twice, and the answer to the first is on its way;
# and a rejection counts from the first order on.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: fraud_declined }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, fallback: 2s, cap: 10s } }
