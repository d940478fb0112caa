# Buys a shipping label once the payment is authorized. The label has an event of its own, so that a
# refused address undoes only that event.
destination: label
on: label.requested
# Parking would not help. A retry sends the same address, and an event with the new one would wait
# behind the parked step.
on_rejected: compensate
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
