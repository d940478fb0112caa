# Charges the guest once the room is reserved.
destination: payment
aggregate: booking
on: booking.placed
after: room
base_url: "${env:BILLING_URL}"
idempotent: true
request:
  method: POST
  url: /api/billing
  body: { booking: "{event:$.id}", amount: "{event:$.total}", currency: "{event:$.currency}" }
undo:
  method: POST
  url: /api/billing/{payment}/refund
  extract: { payment: "response:$.transaction.id" }
classify:
  - { status: 422, when: { path: $.code, op: eq, value: card_declined }, as: rejected }
