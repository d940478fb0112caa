event: { total: 6700, previousPaymentId: pay_1 }
cases:
  - name: voided, or already captured
    calls:
      - { response: { status: 200, body: { id: pay_1, status: canceled } }, result: succeeded }
      - { response: { status: 422, body: { error: already_captured } }, result: rejected }
