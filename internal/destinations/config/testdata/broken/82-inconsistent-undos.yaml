destination: billing
on: OrderCreated
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  body: { orderId: "{{ event.orderId }}" }
result:
  - succeeded: response.status == "paid"
routes:
  - when: event.currency == "EUR"
    url: /euro
    undo:
      method: DELETE
      url: /euro/{{ event.orderId }}
      result: [ { succeeded: status == 200 } ]
      by_key: true
  - url: /other
    undo:
      method: DELETE
      url: /other/{{ event.orderId }}
      result: [ { succeeded: status == 200 } ]
