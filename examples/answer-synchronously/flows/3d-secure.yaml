# The checkout page waits for the calls of the first step, and then gets the link for 3-D Secure.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_3ds, skus: [mug], total: 1250, currency: EUR, country: DE }
    calls:
      - stock
      - { destination: authorize, result: pending }
  - callback: authorize # the customer has confirmed the payment
    calls:
      - { destination: authorize, call: poll }
      - label
status: Completed
