event:
  orderId: 1001
  customerId: customer-1
  totalAmount: 99.90
  currency: USD
  lines: [{ sku: mug, name: Mug, quantity: 2, price: 49.95 }]
cases:
  - name: created, then canceled
    calls:
      - request:
          body:
            type: order.created
            timestamp: "2026-01-01T00:00:00Z"
            data:
              orderId: 1001
              customerId: customer-1
              totalAmount: "99.90"
              currency: USD
              lines: [{ sku: mug, quantity: 2, price: "49.95" }]
        response: { status: 204 }
        result: succeeded
      - call: undo
        request: { body: { type: order.canceled, data: { orderId: 1001 } } }
        response: { status: 200, text: ok }
        result: succeeded

  - name: responses
    calls:
      - { response: { status: 400, text: invalid signature }, result: parked }
      - { response: { status: 410 }, result: misconfigured }
      - { response: { status: 500 }, result: unknown }
