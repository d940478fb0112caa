# An order is charged, and its cancel refunds the charge.
meta: { aggregateId: o-1 }
steps:
  - event: order.placed
    payload: { total: 19.90 }
    calls: [{ destination: payments, request: { body: { order: o-1, amount: 19.90 } }, response: { status: 200 } }]
  - event: order.canceled
    calls: [{ destination: payments, call: undo, response: { status: 200 } }]
status: Undone
