# The webhook makes Ebb poll before its next poll is due.
steps:
  - event: order.placed
    payload: { site: eu, total: 1250, currency: EUR }
    calls:
      - destination: payments
        request: { body: { amount: 1250, currency: EUR, metadata: { site: eu } } }
        response: { status: 201, body: { id: pay_1, status: open } }
        result: pending
  - callback: payments
    calls:
      - destination: payments
        call: poll
        request: { url: /payments/pay_1 }
        response: { status: 200, body: { id: pay_1, status: authorized } }
status: Completed
