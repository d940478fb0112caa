event: { orderId: order-1, skus: [kettle, mug] }
cases:
  - name: reserved, then released
    calls:
      - request: { url: /reservations, body: { reference: order-1, skus: [kettle, mug] } }
        response: { status: 200, body: { id: res_1, status: reserved } }
        result: succeeded
      - call: undo
        request: { method: POST, url: /reservations/res_1/release }
        response: { status: 200, body: { id: res_1, status: released } }
        result: succeeded
  - name: out of stock
    calls:
      - { response: { status: 422, body: { error: out_of_stock } }, result: rejected }
