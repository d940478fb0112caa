# Books a shipment once the stock is reserved. An order whose shipping type
# matches no route is parked, so that it is not billed without being shipped.
destination: shipping
on: OrderCreated
after: inventory
base_url: "${env:SHIPPING_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  body:
    orderId: "{event:$.orderId}"
    customerId: "{event:$.customerId}"
    totalAmount: "{event:$.totalAmount}"
    currency: "{event:$.currency}"
    shippingType: "{event:$.shippingType}"
routes:
  - when: { path: "$.shippingType", op: eq, value: domestic }
    url: /api/domestic-shipping
    undo:
      method: POST
      url: /api/domestic-shipping/{shipmentId}/cancel
      extract: &shipment
        shipmentId: "response:$.shipmentId"
        orderId: "request:$.orderId"
        customerId: "request:$.customerId"
      body: &cancellation
        shipmentId: "{shipmentId}"
        orderId: "{orderId}"
        customerId: "{customerId}"
        reason: payment_failed
  - when: { path: "$.shippingType", op: eq, value: international }
    url: /api/international-shipping
    undo:
      method: POST
      url: /api/international-shipping/{shipmentId}/cancel
      extract: *shipment
      body: *cancellation
otherwise: park
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/shipping/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# The 409 means that a duplicate of this request is still in progress. Declaring the 422 makes it
# count as a rejection even before any call has succeeded.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: address_undeliverable }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
