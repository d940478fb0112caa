# Tells your service that a deadline has passed. The deadline has its own event so that booking.held
# completes, and reports its outcome, as soon as the seat is held.
destination: expire
on: deadline.set
delay: $.expiresAt
on_rejected: ignore # otherwise, the ticket would wait for the deadline
base_url: "${env:BOOKINGS_URL}"
idempotent: true
# Ebb gives up on this call when its retries run out, and the seat would then stay held.
retry: { max_attempts: 100, max_elapsed: 7d }
request: { url: "/bookings/{{ meta.aggregateId }}/expire", body: { expiresAt: "{{ event.expiresAt }}" } }
result: [succeeded: status == 204]
undo: none
