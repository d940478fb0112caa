# Every try succeeds, and then both confirms run.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls: [stock, authorize, label, capture, confirm-stock]
status: Completed
