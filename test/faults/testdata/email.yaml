destination: email
aggregate: booking
on: [booking.placed]
base_url: "${env:API_URL}"
idempotent: true
timeout: 5s
retry: { base: 100ms, max: 1s }
request:
  url: /emails
  body: { reference: "{{ event.reference }}" }
result:
  - succeeded: status == 200
undo: none
