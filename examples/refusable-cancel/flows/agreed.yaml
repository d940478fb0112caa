# The warehouse stops, so the service cancels the order.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls: [stock, authorize, label, packing]
  - event: cancel.requested
    payload: { requestId: c-1 }
    calls: [{ destination: stop-packing, response: { status: 200, body: { id: job_1, status: canceled } } }]
  - event: order.canceled
    payload: { attemptId: o-1/1 }
    calls:
      - { destination: packing, call: undo }
      - { destination: label, call: undo }
      - { destination: authorize, call: undo }
      - { destination: stock, call: undo }
status: Undone
