destination: voucher
aggregate: booking
on: [booking.placed]
after: payment
base_url: "${env:API_URL}"
idempotent: false
timeout: 5s
retry: { base: 100ms, max: 1s }
request:
  url: /vouchers
  body: { reference: "{{ event.reference }}", blocked: "{{ event.blocked }}" }
result:
  - succeeded: status == 200
  - rejected: status == 422
undo: none
