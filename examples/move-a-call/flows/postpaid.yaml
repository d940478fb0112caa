# This order was placed while the switch was off. When the charge moves to the earlier event, it
# must still be charged.
only: [postpay, refund] # skips prepay, as if its switch were off
steps:
  - event: order.placed
    payload: { total: 5450 }
  - event: order.shipped
    payload: { total: 5450 }
    calls: [{ destination: postpay, response: { status: 200, body: { id: ch_2 } } }]
  - event: item.returned
    payload: { returnId: r-1, amount: 1250 }
    calls: [{ destination: refund, request: { url: /charges/ch_2/refunds }, response: { status: 200 } }]
status: Completed
