# The kitchen refuses, so the customer gets a refund.
steps:
  - event: order.placed
    payload: { attemptId: a-1, total: 2400, dishes: [ramen], cookAt: "2026-01-01T18:30:00+01:00" }
    calls: [{ destination: charge, response: { status: 201, body: { id: ch_1 } } }]
  - wait: 18h
    calls:
      - { destination: kitchen, response: { status: 422 }, result: rejected }
      - { destination: charge, call: undo, response: { status: 201 } }
status: Undone
