# A cancel does not wait for a sleeping pivot. To change the time or the dishes, the service cancels
# the attempt and places a new one.
steps:
  - event: order.placed
    payload: { attemptId: a-1, total: 2400, dishes: [ramen], cookAt: "2026-01-01T18:30:00+01:00" }
    calls: [{ destination: charge, response: { status: 201, body: { id: ch_1 } } }]
  - wait: 12h
  - event: order.canceled
    payload: { attemptId: a-1 }
    calls: [{ destination: charge, call: undo, request: { url: /charges/ch_1/refund }, response: { status: 201 } }]
  - event: order.placed
    payload: { attemptId: a-2, total: 2400, dishes: [ramen], cookAt: "2026-01-02T18:30:00+01:00" }
    calls: [{ destination: charge, response: { status: 201, body: { id: ch_2 } } }]
  - wait: 12h
status: Waiting
