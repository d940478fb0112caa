event: { amount: 4200 }
from: { authorize: { id: pay_1 } }
cases:
  - name: captured, or expired
    calls:
      - { response: { status: 200, body: { id: pay_1, status: captured } }, result: succeeded }
      - { response: { status: 422, body: { error: payment_expired } }, result: rejected }
