# This order was placed while the switch was on. When the charge moves to the later event, it must
# not be charged again.
steps:
  - event: order.placed
    payload: { total: 5450 }
    calls: [{ destination: prepay, response: { status: 200, body: { id: ch_1 } } }]
  - event: order.shipped
    payload: { total: 5450 }
  - event: item.returned
    payload: { returnId: r-1, amount: 1250 }
    calls: [{ destination: refund, request: { url: /charges/ch_1/refunds }, response: { status: 200 } }]
status: Completed
