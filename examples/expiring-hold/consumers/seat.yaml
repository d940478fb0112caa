# Holds the seat, and releases it if the booking is canceled.
destination: seat
on: booking.held
base_url: "${env:VENUE_URL}"
idempotent: { same_response: true }
request: { url: /holds, body: { seat: "{{ event.seat }}" } }
result: [rejected: status == 422, succeeded: status == 201]
undo: { method: DELETE, url: "/holds/{{ response.id }}", result: [succeeded: status == 204] }
