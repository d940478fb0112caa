# The payment is declined, so the credit is released.
steps:
  - event: order.placed
    payload: { customerId: ada, total: 5450, currency: EUR }
    calls: [{ destination: credit, result: pending }]
  - callback:
      destination: credit
      response: { body: { commandId: test-key, type: request, status: done } }
    calls: [{ destination: payment, result: pending }]
  - callback:
      destination: payment
      response: { body: { commandId: test-key, type: request, status: refused } }
      result: rejected
    calls: [{ destination: credit, call: undo, result: pending }]
  - callback:
      destination: credit
      call: undo.callback
      response: { body: { commandId: test-undo-key, type: cancel, status: done } }
status: Undone
