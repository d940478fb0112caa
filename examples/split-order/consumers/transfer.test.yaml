event: { sellerId: seller-a, amount: 3780 }
from: { capture: { id: pay_1 } }
cases:
  - name: paid, or refused
    calls:
      - { response: { status: 200, body: { id: tr_a, status: paid } }, result: succeeded }
      - { response: { status: 422, body: { error: account_closed } }, result: rejected }
