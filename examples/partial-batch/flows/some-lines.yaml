# The API reserves the kettle and has no mug, so the kettle is released.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls:
      - { destination: stock, response: { status: 200, body: { id: res_1, status: partial, reserved: [kettle] } } }
      - { destination: check-stock, result: rejected, response: { status: 200, body: { status: partial } } }
      - { destination: stock, call: undo, request: { url: /reservations/res_1/release } }
status: Undone
