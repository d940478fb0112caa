# The carrier refuses the first address. The order keeps its stock and payment, and ships to the
# second.
steps:
  - event: order.placed
    payload: { orderId: o-1, attemptId: o-1/1, cardToken: tok_1, skus: [mug], total: 1250, currency: EUR }
    calls: [stock, authorize]
  - event: label.requested
    payload: { orderId: o-1, requestId: l-1, country: AQ }
    calls: [{ destination: label, result: rejected }]
  - event: label.requested
    payload: { orderId: o-1, requestId: l-2, country: AT }
    calls: [{ destination: label, request: { body: { reference: o-1, country: AT } } }]
  - { event: order.shipped, payload: { attemptId: o-1/1, total: 1250 }, calls: [capture] }
status: Completed
