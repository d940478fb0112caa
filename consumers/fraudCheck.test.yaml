event: { orderId: 1, customerId: c-1, totalAmount: 99.90, currency: USD }
cases:
  - name: an order is scored, with nothing to undo
    calls:
      - request:
          url: /api/fraud/check
          body: { orderId: 1, customerId: c-1, totalAmount: 99.90, currency: USD }
        response: { status: 200, body: { riskScore: 10 } }
        result: succeeded
      - { call: undo, result: skipped }

  - name: responses without a score
    calls:
      - { response: { status: 422, body: { code: fraud_declined } }, result: rejected }
      - { response: { status: 200, body: { riskScore: null } }, result: parked }
      - { response: { status: 401 }, result: misconfigured }
