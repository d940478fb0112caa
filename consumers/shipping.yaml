# Books a shipment once the stock is reserved. An order with a shipping type
# that no route knows parks: it must not be billed without being shipped.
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
# What may have happened is asked for before anything is undone.
lookup:
  url: /api/shipping/by-key/{idempotencyKey}
  rejected_when: { path: $.status, op: eq, value: rejected }
  pending_when: { path: $.status, op: eq, value: in_progress }
  consistency_delay: 10s
# What a response means where its status does not say it: a gateway may have sent the request twice, and the answer to the first is on its way;
# and a rejection counts from the first order on.
classify:
  - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }
  - { status: 422, when: { path: $.code, op: eq, value: address_undeliverable }, as: rejected }
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
