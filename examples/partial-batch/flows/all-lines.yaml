# The API reserves every line, so the order goes on.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls:
      - stock
      - { destination: check-stock, response: { status: 200, body: { status: reserved } } }
      - authorize
      - label
status: Completed
