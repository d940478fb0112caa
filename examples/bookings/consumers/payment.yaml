# Charges the guest once the room is reserved.
destination: payment
aggregate: booking
on: booking.placed
labels: { do: charge, undo: refund, effect: charged }
after: room
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  url: /api/billing
  body: { booking: "{{ event.id }}", amount: "{{ event.total }}", currency: "{{ event.currency }}" }
result:
  - succeeded: response.status == "success"
  - rejected: status == 422 && response.code == "card_declined"
undo:
  method: POST
  url: /api/billing/{{ response.transaction.id }}/refund
  result:
    - succeeded: response.status == "undone"
