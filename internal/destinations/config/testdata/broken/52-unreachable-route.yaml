destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  body: { orderId: "{{ event.orderId }}" }
result:
  - succeeded: response.status == "paid"
routes:
  - when: event.totalAmount < 100
    url: /charges
    undo: none
  - when: event.totalAmount < 100
    url: /reviewed-charges
    undo: none
