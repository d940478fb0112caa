# The customer leaves. The seat is released at once, and your endpoint is not called.
steps:
  - { event: booking.held, payload: { seat: 12A }, calls: [{ destination: seat, response: { status: 201, body: { id: h_1 } } }] }
  - { event: deadline.set, payload: { expiresAt: "2026-01-01T00:15:00Z" } }
  - { event: booking.canceled, calls: [{ destination: seat, call: undo, response: { status: 204 } }] }
  - wait: 1h
status: Undone
