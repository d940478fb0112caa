destination: payments
on: example.created
handler: go
input: { customer: "{{ event.customer }}" }
idempotent: true
poll: true
