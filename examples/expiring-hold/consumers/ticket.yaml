# Issues the ticket for the seat that is held.
destination: ticket
on: booking.confirmed
pivot: event
on_rejected: park
base_url: "${env:VENUE_URL}"
idempotent: { same_response: true }
request: { url: "/holds/{{ from.seat.id }}/ticket" }
result: [rejected: status == 422, succeeded: status == 201]
undo: none
