event: { orderId: 1001, refundAmount: 19.90 }
from: { stripe-capture: { id: pi_1, status: succeeded, currency: usd } }
cases:
  - name: refunded, and failed days later
    calls:
      - request: { url: /v1/refunds, form: { payment_intent: pi_1, amount: 1990, metadata: { ebb_key: test-key } } }
        response: { status: 200, body: { id: re_1, status: pending } }
        result: pending
      - { call: poll, response: { status: 200, body: { id: re_1, status: failed } }, result: rejected }
      - call: poll
        request: { url: /v1/refunds/re_1 }
        response: { status: 200, body: { id: re_1, status: succeeded } }
        result: succeeded
      - call: callback
        id: re_1
        response: { body: { type: refund.failed, data: { object: { id: re_1, status: failed } } } }
        result: rejected

  - name: responses
    calls:
      - { response: { status: 400, body: { error: { type: invalid_request_error, code: charge_already_refunded } } }, result: rejected }
      - { response: { status: 400, body: { error: { type: invalid_request_error, param: amount } } }, result: rejected }
      - { response: { status: 400, body: { error: { type: invalid_request_error, code: charge_disputed } } }, result: parked }
      - { response: { status: 409, body: { error: { code: idempotency_key_in_use } } }, result: unknown }
      - { response: { status: 400, body: { error: { type: idempotency_error } } }, result: unknown }

  - name: lost response, after other refunds of the same amount
    calls:
      - call: lookup
        request: { url: /v1/refunds, query: { payment_intent: pi_1, limit: "100" } }
        response:
          status: 200
          body:
            data:
              - &other { id: re_2, amount: 1990, status: succeeded, metadata: { ebb_key: other-key } }
              - { id: re_1, amount: 1990, status: succeeded, metadata: {} }
        result: not_found
      - call: lookup
        response: { status: 200, body: { data: [*other, { id: re_3, amount: 1990, status: pending, metadata: { ebb_key: test-key } }] } }
        result: pending

  - name: JPY, which has no decimals
    event: { refundAmount: 500 }
    from: { stripe-capture: { id: pi_1, currency: jpy } }
    calls: [{ request: { form: { payment_intent: pi_1, amount: 500, metadata: { ebb_key: test-key } } } }]

  - name: fractional yen are not rounded
    from: { stripe-capture: { id: pi_1, currency: jpy } }
    calls: [{ result: parked, reason: amount }]

  - name: nothing to refund
    event: { refundAmount: 0 }
    calls: [{ result: skipped }]
