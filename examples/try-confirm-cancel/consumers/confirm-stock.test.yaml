event: {}
from: { stock: { id: res_1 } }
cases:
  - name: confirmed, or expired
    calls:
      - { response: { status: 200, body: { id: res_1, status: confirmed } }, result: succeeded }
      - { response: { status: 422, body: { error: reservation_expired } }, result: rejected }
