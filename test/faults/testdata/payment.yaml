destination: payment
aggregate: booking
on: [booking.placed]
base_url: "${env:API_URL}"
idempotent: { same_response: true }
timeout: 5s
retry: { base: 100ms, max: 1s }
request:
  url: /charges
  body: { reference: "{{ event.reference }}" }
result:
  - succeeded: status == 200
undo:
  method: POST
  url: /charges/{{ response.id }}/refund
  result:
    - succeeded: status == 200
