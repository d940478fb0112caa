# An order is placed and shipped, and one of its items comes back.
meta: { aggregateId: order-1 }
steps:
  - event: order.placed
    payload:
      { orderId: order-1, attemptId: order-1/1, skus: [kettle, mug], total: 5450, currency: EUR, cardToken: tok_valid, country: DE }
    calls: [stock, authorize, label]
  - event: order.shipped
    payload: { orderId: order-1, attemptId: order-1/1, total: 5450 }
    calls:
      - { destination: capture, request: { url: /payments/pay_1/capture } }
  - event: item.returned
    payload: { orderId: order-1, returnId: order-1/mug, sku: mug, amount: 1250 }
    calls:
      - { destination: refund, request: { url: /payments/pay_1/refunds, body: { amount: 1250 } } }
status: Completed
