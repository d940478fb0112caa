# The payment fails after it has succeeded. Its webhook causes a poll, which finds a conflict.
steps:
  - event: order.placed
    payload: { site: eu, total: 1250, currency: EUR }
    calls:
      - destination: payments
        response: { status: 201, body: { id: pay_1, status: authorized } }
  - callback: payments
    calls:
      - destination: payments
        call: poll
        request: { url: /payments/pay_1 }
        response: { status: 200, body: { id: pay_1, status: declined } }
        result: rejected
status: Needs action
