destination: payment
on: trip.requested
after: [flight, hotel]
handler: go
input: { card: "{{ event.card }}", cents: "{{ event.cents }}" }
idempotent: true
poll: true
callback: { id: response.id }
abort: true
pending_timeout: 30m
on_timeout: compensate
