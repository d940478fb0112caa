event: { orderId: order-1, returnId: order-1/mug, sku: mug, amount: 1250 }
from: { capture: { id: pay_1, status: captured } }
cases:
  - name: refunded
    calls:
      - request: { url: /payments/pay_1/refunds, body: { amount: 1250 } }
        response: { status: 200, body: { id: refund_1, status: refunded } }
        result: succeeded
  - name: the card has been closed
    calls:
      - { response: { status: 422, body: { error: card_closed } }, result: rejected }
  - name: more than is left
    calls:
      - { response: { status: 422, body: { error: amount_too_large } }, result: rejected }
      - { response: { status: 422, body: { error: already_refunded } }, result: rejected }
