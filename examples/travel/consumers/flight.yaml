destination: flight
on: trip.requested
handler: go
input: { number: "{{ event.flight }}" }
idempotent: true
