# The ticket is issued at once. Your endpoint is still called at the deadline, and the booking reads
# Waiting until then.
steps:
  - { event: booking.held, payload: { seat: 12A }, calls: [{ destination: seat, response: { status: 201, body: { id: h_1 } } }] }
  - { event: deadline.set, payload: { expiresAt: "2026-01-01T00:15:00Z" } }
  - wait: 5m
  - { event: booking.confirmed, calls: [{ destination: ticket, response: { status: 201 } }] }
  - { wait: 10m, calls: [{ destination: expire, response: { status: 204 } }] }
status: Completed
