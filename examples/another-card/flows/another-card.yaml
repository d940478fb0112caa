# The first card is declined. The customer abandons the second during 3-D Secure, and pays with the
# third.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [mug], total: 1250, currency: EUR, country: DE }
    calls:
      - stock
      - { destination: authorize, result: rejected, response: { status: 402, body: { error: card_declined } } }
      - { destination: stock, call: undo }
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/2, cardToken: tok_2, skus: [mug], total: 1250, currency: EUR, country: DE }
    calls:
      - stock
      - { destination: authorize, result: pending, response: { status: 200, body: { id: pay_2, status: requires_action } } }
  - event: order.canceled
    payload: { orderId: o-1, attemptId: o-1/2 }
    calls:
      - { destination: authorize, call: abort, request: { url: /payments/pay_2/cancel } }
      - { destination: authorize, call: poll, result: rejected, response: { status: 200, body: { id: pay_2, status: canceled } } }
      - { destination: stock, call: undo }
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/3, cardToken: tok_3, skus: [mug], total: 1250, currency: EUR, country: DE }
    calls:
      - stock
      - { destination: authorize, response: { status: 200, body: { id: pay_3, status: authorized } } }
      - label
status: Completed
