destination: email
on: trip.requested
after: payment
handler: go
input: { to: "{{ event.email }}", seat: "{{ from.flight.id }}" }
idempotent: true
on_rejected: ignore
undo: none
retry: { max_elapsed: 1m }
