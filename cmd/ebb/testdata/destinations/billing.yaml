destination: billing
on: OrderCreated
after: inventory
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  body: { customerId: "{{ event.customerId }}", amount: "{{ event.totalAmount }}", currency: "{{ event.currency }}" }
routes:
  - when: event.customerId != "c-5"
    url: /api/billing
    undo:
      method: POST
      url: /api/billing/{{ response.transaction.id }}/refund
      body: { reason: order_failed }
      result:
        - succeeded: response.status == "undone"
otherwise: park
result:
  - succeeded: response.status == "success"
  - rejected: status == 422 && response.code == "card_declined"
