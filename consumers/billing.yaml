# Charges the order after the fraud check has passed and the shipment is booked.
# High-risk orders use a separate route. The undo of either route sends
# the exact amount that was charged.
destination: billing
on: OrderCreated
after: [fraudCheck, shipping]
base_url: "${env:BILLING_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  body:
    orderId: "{event:$.orderId}"
    customerId: "{event:$.customerId}"
    amount: "{event:$.totalAmount}"
    currency: "{event:$.currency}"
routes:
  - when: { from: fraudCheck, path: "$.riskScore", op: lt, value: 50 }
    url: /api/billing
    undo:
      method: POST
      url: /api/billing/{transactionId}/refund
      extract:
        transactionId: "response:$.transaction.id"
        amount: "request:$.amount"
        currency: "request:$.currency"
      body:
        transactionId: "{transactionId}"
        amount: "{amount}"
        currency: "{currency}"
        reason: order_failed
  - when: { from: fraudCheck, path: "$.riskScore", op: gte, value: 50 }
    url: /api/high-value-processing
    undo:
      method: POST
      url: /api/high-value-processing/{processingId}/cancel
      extract:
        processingId: "response:$.processingId"
        amount: "request:$.amount"
        currency: "request:$.currency"
      body:
        processingId: "{processingId}"
        amount: "{amount}"
        currency: "{currency}"
        reason: order_failed
otherwise: park
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/billing/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# The 409 means that a duplicate of this request is still in progress. Declaring the 422 makes it
# count as a rejection even before any call has succeeded.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: card_declined }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
