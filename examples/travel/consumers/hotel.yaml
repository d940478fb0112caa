destination: hotel
on: trip.requested
handler: go
input: { name: "{{ event.hotel }}" }
find: true
undo: { idempotent: true }
