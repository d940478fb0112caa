# The person approves after 30 hours, and the service tells Ebb to poll.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls: [stock, authorize, { destination: approval, result: pending }]
  - wait: 30h
  - callback: approval
    calls: [{ destination: approval, call: poll }, label]
status: Completed
