# Charges the order last, when its risk is known and its shipment is booked.
# Orders with a high risk score take the careful way. Both ways are undone
# with the amount that was really charged, digit for digit.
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
# What may have happened is asked for before anything is undone.
lookup:
  url: /api/billing/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# What a response means where its status does not say it: a gateway may have sent the request twice, and the answer to the first is on its way;
# and a rejection counts from the first order on.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: card_declined }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
