# Notifies the customer of an order status change. A sent message cannot
# be undone, and a rejected one must not compensate the order.
destination: notifications
aggregate: order
on: OrderStatusUpdated
base_url: "${env:NOTIFICATIONS_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  body:
    orderId: "{{ event.orderId }}"
    oldStatus: "{{ event.oldStatus }}"
    newStatus: "{{ event.newStatus }}"
    timestamp: "{{ event.at }}"
routes:
  - when: event.newStatus == "SHIPPED"
    url: /api/notifications/shipping-confirmation
    undo: none
  - when: event.newStatus == "DELIVERED"
    url: /api/notifications/review-request
    undo: none
  - when: event.newStatus != ""
    url: /api/notifications/status-update
    undo: none
otherwise: park
on_rejected: ignore
result:
  - succeeded: response.status == "sent"
  - rejected: status == 422 && response.code == "recipient_unsubscribed"
  - unknown: status == 409 && response.code == "in_progress" # a duplicate is being processed
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/notifications/by-key/{{ key }}
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - not_found: status == 404 && response.code == "not_found"
  consistency_delay: 10s
# With max_attempts, a call that is not found after its last attempt counts as rejected. Omit that key to have Ebb ask instead.
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
