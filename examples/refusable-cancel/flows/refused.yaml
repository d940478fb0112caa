# The warehouse has packed the order, so it ships and is charged.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls: [stock, authorize, label, packing]
  - event: cancel.requested
    payload: { requestId: c-1 }
    calls: [{ destination: stop-packing, response: { status: 422, body: { error: already_packed } } }]
  - { event: order.shipped, payload: { attemptId: o-1/1, total: 5450 }, calls: [capture] }
status: Completed
