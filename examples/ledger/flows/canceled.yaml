# The ledger books an order of the sample, and cancels the entry when the order is canceled.
steps:
  - event: OrderCreated
    payload: { orderId: o-1, totalAmount: 99.90, currency: EUR }
    calls:
      - { destination: ledger, request: { body: { document: order-o-1, amount: 99.90, currency: EUR } } }
  - event: OrderCanceled
    calls: [{ destination: ledger, call: undo }]
status: Undone
