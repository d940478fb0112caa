# Notifies the customer of an order status change. A sent message cannot
# be undone, and a rejected one must not compensate the order.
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
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/notifications/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# The 409 means that a duplicate of this request is still in progress. Declaring the 422 makes it
# count as a rejection even before any call has succeeded.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: recipient_unsubscribed }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
