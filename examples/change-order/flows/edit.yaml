# One edit changes both the address and the total. The shipment then captures the new authorization.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [mug], total: 5450, currency: EUR, country: DE }
    calls: [stock, authorize, label]
  - event: order.edited
    payload:
      { orderId: o-1, editId: e-1, country: CH, previousLabelId: label_1,
        total: 6700, currency: EUR, attemptId: o-1/1, cardToken: tok_1, previousPaymentId: pay_1 }
    calls:
      - { destination: authorize, response: { status: 200, body: { id: pay_2, status: authorized } } }
      - { destination: label, response: { status: 200, body: { id: label_2, status: purchased } } }
      - destination: void-payment
        request: { url: /payments/pay_1/cancel }
        response: { status: 200, body: { id: pay_1, status: canceled } }
      - destination: void-label
        request: { url: /labels/label_1/void }
        response: { status: 200, body: { id: label_1, status: voided } }
  - event: order.shipped
    payload: { orderId: o-1, attemptId: o-1/1, total: 6700 }
    calls:
      - { destination: capture, request: { url: /payments/pay_2/capture } }
status: Completed
