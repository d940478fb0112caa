# This order has no order.placed. Ebb captures it, so the return needs no paymentId.
steps:
  - event: order.shipped
    payload: { orderId: o-1, attemptId: o-1/1, total: 5450, paymentId: pay_old }
    calls:
      - destination: capture
        request: { url: /payments/pay_old/capture }
        response: { status: 200, body: { id: pay_old, status: captured } }
  - event: item.returned
    payload: { orderId: o-1, returnId: r-1, amount: 1250 }
    calls:
      - { destination: refund, request: { url: /payments/pay_old/refunds, body: { amount: 1250 } } }
status: Completed
