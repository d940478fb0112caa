# Informs the customer about a new order status. A message that was sent cannot
# be taken back, and one that is rejected must not undo an order.
destination: notifications
on: OrderStatusUpdated
base_url: "${env:NOTIFICATIONS_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  body:
    orderId: "{event:$.orderId}"
    oldStatus: "{event:$.oldStatus}"
    newStatus: "{event:$.newStatus}"
    timestamp: "{event:$.at}"
routes:
  - when: { path: "$.newStatus", op: eq, value: SHIPPED }
    url: /api/notifications/shipping-confirmation
    undo: none
  - when: { path: "$.newStatus", op: eq, value: DELIVERED }
    url: /api/notifications/review-request
    undo: none
  - when: { path: "$.newStatus", op: ne, value: "" }
    url: /api/notifications/status-update
    undo: none
otherwise: park
on_rejected: ignore
# What may have happened is asked for before anything is undone.
lookup:
  url: /api/notifications/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# What a response means where its status does not say it: a gateway may have sent the request twice, and the answer to the first is on its way;
# and a rejection counts from the first order on.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: recipient_unsubscribed }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
