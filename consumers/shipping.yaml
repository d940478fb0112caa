# Books a shipment once the stock is reserved. An order whose shipping type
# matches no route is parked, so that it is not billed without being shipped.
destination: shipping
aggregate: order
on: OrderCreated
after: inventory
base_url: "${env:SHIPPING_URL}"
idempotent: true
timeout: 5s
concurrency: 64
request:
  method: POST
  body:
    orderId: "{{ event.orderId }}"
    customerId: "{{ event.customerId }}"
    totalAmount: "{{ event.totalAmount }}"
    currency: "{{ event.currency }}"
    shippingType: "{{ event.shippingType }}"
routes:
  - when: event.shippingType == "domestic"
    url: /api/domestic-shipping
    undo:
      method: POST
      url: /api/domestic-shipping/{{ response.shipmentId }}/cancel
      body: &cancellation
        shipmentId: "{{ response.shipmentId }}"
        orderId: "{{ request.orderId }}"
        customerId: "{{ request.customerId }}"
        reason: payment_failed
      result:
        - succeeded: response.status == "undone"
  - when: event.shippingType == "international"
    url: /api/international-shipping
    undo:
      method: POST
      url: /api/international-shipping/{{ response.shipmentId }}/cancel
      body: *cancellation
      result:
        - succeeded: response.status == "undone"
otherwise: park
result:
  - succeeded: response.status == "confirmed"
  - rejected: status == 422 && response.code == "address_undeliverable"
  - unknown: status == 409 && response.code == "in_progress" # a duplicate is being processed
# Resolves in-doubt calls before anything is undone.
lookup:
  url: /api/shipping/by-key/{{ key }}
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - not_found: status == 404 && response.code == "not_found"
  consistency_delay: 10s
# With max_attempts, a call that is not found after its last attempt counts as rejected. Omit that key to have Ebb ask instead.
retry: { max_attempts: 4, max_elapsed: 15m, base: 200ms, max: 10s, retry_after: { header: Retry-After, cap: 10s } }
