event: { transferId: tr_a, sellerAmount: 3780 }
cases:
  - name: reversed, or refused
    calls:
      - { response: { status: 200, body: { id: rev_1, status: reversed } }, result: succeeded }
      - { response: { status: 422, body: { error: insufficient_balance } }, result: rejected }
