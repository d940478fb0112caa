event: { orderId: order-1, total: 5450 }
from: { authorize: { id: pay_1, status: authorized } }
cases:
  - name: captured, then the remainder is refunded
    calls:
      - request: { method: POST, url: /payments/pay_1/capture }
        response: { status: 200, body: { id: pay_1, status: captured } }
        result: succeeded
      - call: undo
        request: { url: /payments/pay_1/refunds, body: {} }
        response: { status: 200, body: { id: refund_1, status: refunded } }
        result: succeeded
  - name: the returns have left nothing to refund
    calls:
      - { response: { status: 200, body: { id: pay_1, status: captured } }, result: succeeded }
      - { call: undo, response: { status: 422, body: { error: already_refunded } }, result: succeeded }
  - name: a free order needs no capture
    event: { total: 0 }
    from: { authorize: null }
    calls:
      - { result: skipped }
  - name: the authorization is gone
    calls:
      - { response: { status: 422, body: { error: payment_expired } }, result: rejected }
      - { response: { status: 422, body: { error: payment_canceled } }, result: rejected }
