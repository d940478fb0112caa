# Two sellers are paid, less a commission of 10 percent. Then the first one's kettle comes back.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [kettle, mug], total: 5450, currency: EUR, country: DE }
    calls: [stock, authorize, label]
  - event: order.shipped
    payload: { attemptId: o-1/1, total: 5450 }
    calls: [capture]
  - event: share.earned
    payload: { sellerId: seller-a, amount: 3780 }
    calls: [transfer]
  - event: share.earned
    payload: { sellerId: seller-b, amount: 1125 }
    calls:
      - { destination: transfer, response: { status: 200, body: { id: tr_b, status: paid } } }
  - event: item.returned
    payload: { returnId: r-1, amount: 4200, sellerAmount: 3780, transferId: tr_a }
    calls:
      - refund
      - destination: reversal
        request: { url: /transfers/tr_a/reversals, body: { amount: 3780 } }
        response: { status: 200, body: { id: rev_1, status: reversed } }
status: Completed
