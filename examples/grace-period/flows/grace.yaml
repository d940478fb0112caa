# Nothing is sent for 59 seconds.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [mug], total: 5450, currency: EUR, country: DE }
  - wait: 59s
  - { wait: 1s, calls: [stock, authorize, label] }
  - { event: order.shipped, payload: { attemptId: o-1/1, total: 5450 }, calls: [capture] }
status: Completed
