# Buys a shipping label once the payment is authorized.
destination: label
on: order.placed
after: authorize
base_url: "${env:SHIPPING_URL}"
idempotent: { same_response: true }
request:
  url: /labels
  body: { reference: "{{ event.orderId }}", country: "{{ event.country }}" }
result:
  - rejected: status == 422 && response.error == "country_not_served"
  - succeeded: response.status == "purchased"
undo:
  method: POST
  url: /labels/{{ response.id }}/void
  result:
    - succeeded: response.status == "voided"
