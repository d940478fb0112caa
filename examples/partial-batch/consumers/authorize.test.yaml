event: { orderId: order-1, attemptId: order-1/1, total: 5450, currency: EUR, cardToken: tok_3ds }
cases:
  - name: authorized after 3-D Secure, then voided
    calls:
      - request: { url: /payments, body: { reference: order-1, amount: 5450, currency: EUR, card: tok_3ds, description: order-1/1 } }
        response: { status: 200, body: { id: pay_1, status: requires_action } }
        result: pending
      - call: poll
        request: { method: GET, url: /payments/pay_1 }
        response: { status: 200, body: { id: pay_1, status: authorized } }
        result: succeeded
      - call: undo
        request: { method: POST, url: /payments/pay_1/cancel }
        response: { status: 200, body: { id: pay_1, status: canceled } }
        result: succeeded
  - name: abandoned, then aborted
    calls:
      - { response: { status: 200, body: { id: pay_1, status: requires_action } }, result: pending }
      - { call: poll, response: { status: 200, body: { id: pay_1, status: requires_action } }, result: pending }
      - { call: abort, request: { method: POST, url: /payments/pay_1/cancel } }
      - { call: poll, response: { status: 200, body: { id: pay_1, status: canceled } }, result: rejected }
  - name: 3-D Secure fails
    calls:
      - { response: { status: 200, body: { id: pay_1, status: requires_action } }, result: pending }
      - { call: poll, response: { status: 200, body: { id: pay_1, status: declined } }, result: rejected }
  - name: a free order needs no payment
    event: { total: 0 }
    calls:
      - { result: skipped }
  - name: a captured payment is undone only if it was refunded
    calls:
      - { response: { status: 200, body: { id: pay_1, status: authorized } }, result: succeeded }
      - { call: undo, response: { status: 422, body: { error: already_captured } }, result: rejected }
      - { call: undo, response: { status: 422, body: { error: already_refunded } }, result: succeeded }
  - name: only a decline is a rejection
    calls:
      - { response: { status: 402, body: { error: card_declined } }, result: rejected }
      - { response: { status: 500, body: { error: internal } }, result: unknown }
