event: { orderId: order-1, country: DE }
cases:
  - name: purchased, then voided
    calls:
      - request: { url: /labels, body: { reference: order-1, country: DE } }
        response: { status: 200, body: { id: label_1, status: purchased } }
        result: succeeded
      - call: undo
        request: { method: POST, url: /labels/label_1/void }
        response: { status: 200, body: { id: label_1, status: voided } }
        result: succeeded
  - name: country not served
    calls:
      - { response: { status: 422, body: { error: country_not_served } }, result: rejected }
