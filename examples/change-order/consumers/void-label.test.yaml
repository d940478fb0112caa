event: { country: CH, previousLabelId: label_1 }
cases:
  - name: voided, or already used
    calls:
      - { response: { status: 200, body: { id: label_1, status: voided } }, result: succeeded }
      - { response: { status: 422, body: { error: already_used } }, result: rejected }
