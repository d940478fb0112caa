destination: billing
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
  body: { orderId: "{event:$.orderId}", customerId: "{event:$.customerId}", amount: "{event:$.totalAmount}", currency: "{event:$.currency}" }
lookup:
  url: "/api/billing/by-key/{idempotencyKey}"
  consistency_delay: 3s
  found_when: { path: "$.status", op: eq, value: done }
  rejected_when: { path: "$.status", op: eq, value: rejected }
  pending_when: { path: "$.status", op: eq, value: in_progress }
undo:
  method: POST
  url: /api/billing/{transactionId}/refund
  extract: { transactionId: "response:$.transaction.id", amount: "request:$.amount", currency: "request:$.currency" }
  body: { amount: "{amount}", currency: "{currency}" }
  lookup:
    url: "/api/billing/by-key/{idempotencyKey}"
    consistency_delay: 3s
    found_when: { path: "$.status", op: eq, value: done }
    rejected_when: { path: "$.status", op: eq, value: rejected }
    pending_when: { path: "$.status", op: eq, value: in_progress }
