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
      response: { body: { commandId: test-key, type: request, status: done } }
status: Completed
