# A flow's clock starts at midnight UTC on January 1, 2026. The cancel in this one comes after the
# kitchen has started, so it refunds nothing.
steps:
  - event: order.placed
    payload: { attemptId: a-1, total: 2400, dishes: [ramen], cookAt: "2026-01-01T18:30:00+01:00" }
    calls: [{ destination: charge, response: { status: 201, body: { id: ch_1 } } }]
  - wait: 17h29m
  - wait: 1m
    calls: [{ destination: kitchen, response: { status: 201, body: { id: t_1 } } }]
  - { event: order.canceled, payload: { attemptId: a-1 } }
  - event: meal.ready
    calls: [{ destination: courier, request: { body: { ticket: t_1 } }, response: { status: 201 } }]
status: Completed
