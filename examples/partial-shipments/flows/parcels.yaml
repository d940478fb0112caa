# Two parcels leave, and the lamp never becomes available.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug, lamp], total: 8450, currency: EUR, country: DE }
    calls: [stock, authorize, label]
  - event: order.shipped
    payload: { shipmentId: s-1, amount: 4200 }
    calls:
      - { destination: capture, request: { body: { amount: 4200, final: false } } }
  - event: order.shipped
    payload: { shipmentId: s-2, amount: 1250 }
    calls:
      - { destination: capture, request: { body: { amount: 1250, final: false } } }
  - event: remainder.canceled
    payload: { amount: 3000, skus: [lamp] }
    calls:
      - { destination: release-payment, response: { status: 200, body: { status: released } } }
      - { destination: release-stock, response: { status: 200, body: { status: released } } }
status: Completed
