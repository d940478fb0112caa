# The hold is extended, and then expires. Your service ignores the first call, and cancels the
# booking on the second.
steps:
  - { event: booking.held, payload: { seat: 12A }, calls: [{ destination: seat, response: { status: 201, body: { id: h_1 } } }] }
  - { event: deadline.set, payload: { expiresAt: "2026-01-01T00:15:00Z" } }
  - wait: 10m
  - { event: deadline.set, payload: { expiresAt: "2026-01-01T00:25:00Z" } }
  - { wait: 5m, calls: [{ destination: expire, request: { body: { expiresAt: "2026-01-01T00:15:00Z" } }, response: { status: 204 } }] }
  - { wait: 10m, calls: [{ destination: expire, request: { body: { expiresAt: "2026-01-01T00:25:00Z" } }, response: { status: 204 } }] }
  - { event: booking.canceled, calls: [{ destination: seat, call: undo, response: { status: 204 } }] }
status: Undone
