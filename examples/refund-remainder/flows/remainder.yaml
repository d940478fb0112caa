# The customer has paid 54.50, returns a mug for 12.50, and then cancels the rest.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls: [stock, authorize, label]
  - event: order.shipped
    payload: { orderId: o-1, attemptId: o-1/1, total: 5450 }
    calls: [capture]
  - event: item.returned
    payload: { orderId: o-1, returnId: r-1, amount: 1250 }
    calls:
      - { destination: refund, request: { body: { amount: 1250 } } }
  - event: item.returned
    payload: { orderId: o-1, returnId: remainder, amount: 4200 }
    calls:
      - destination: refund
        request: { body: { amount: 4200 } }
        response: { status: 200, body: { id: refund_2, status: refunded } }
status: Completed
