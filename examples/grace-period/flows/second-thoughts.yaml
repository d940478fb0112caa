# The customer edits the order. The service cancels its attempt and places a new one, which gets a
# minute of its own.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [mug], total: 5450, currency: EUR, country: DE }
  - wait: 40s
  - { event: order.canceled, payload: { attemptId: o-1/1 } }
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/2, cardToken: tok_1, skus: [cup], total: 3900, currency: EUR, country: DE }
  - wait: 59s
  - wait: 1s
    calls: [{ destination: stock, request: { body: { reference: o-1, skus: [cup] } } }, authorize, label]
status: Completed
