destination: payments
on: placed
handler: go
input: { card: "{{ event.card }}", cents: "{{ event.cents }}" }
idempotent: true
find: true
poll: true
abort: true
callback: { id: response.id }
pending_timeout: 30m
on_timeout: compensate
