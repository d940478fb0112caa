# Charges the order after the fraud check has passed and the shipment is booked.
# High-risk orders use a separate route. The undo of either route sends
# the exact amount that was charged.
destination: billing
aggregate: order
on: OrderCreated
labels: { do: charge, undo: refund, effect: charged }
after: [fraudCheck, shipping]
base_url: "${env:BILLING_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  body:
    orderId: "{{ event.orderId }}"
    customerId: "{{ event.customerId }}"
    amount: "{{ event.totalAmount }}"
    currency: "{{ event.currency }}"
routes:
  - when: from.fraudCheck.riskScore < 50
    url: /api/billing
    undo:
      method: POST
      url: /api/billing/{{ response.transaction.id }}/refund
      body:
        transactionId: "{{ response.transaction.id }}"
        amount: "{{ request.amount }}"
        currency: "{{ request.currency }}"
        reason: order_failed
      result:
        - succeeded: response.status == "undone"
        - rejected: status == 409 && response.code == "balance_insufficient"
  - when: from.fraudCheck.riskScore >= 50
    url: /api/high-value-processing
    undo:
      method: POST
      url: /api/high-value-processing/{{ response.processingId }}/cancel
      body:
        processingId: "{{ response.processingId }}"
        amount: "{{ request.amount }}"
        currency: "{{ request.currency }}"
        reason: order_failed
      result:
        - succeeded: response.status == "undone"
        - rejected: status == 409 && response.code == "balance_insufficient"
otherwise: park
result:
  - succeeded: response.status == "success"
  - rejected: status == 422 && response.code == "card_declined"
  - unknown: status == 409 && response.code == "in_progress" # a duplicate is being processed
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/billing/by-key/{{ key }}
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - not_found: status == 404 && response.code == "not_found"
  consistency_delay: 10s
# With max_attempts, a call that is not found after its last attempt counts as rejected. Omit that key to have Ebb ask instead.
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
