# This order had already shipped before the switch.
steps:
  - event: item.returned
    payload: { orderId: o-2, returnId: r-1, amount: 1250, paymentId: pay_old }
    calls:
      - { destination: refund, request: { url: /payments/pay_old/refunds } }
status: Completed
