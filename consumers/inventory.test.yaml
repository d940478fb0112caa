event: { orderId: 1, customerId: c-1, totalAmount: 99.90, currency: USD, shippingType: domestic, createdAt: "2026-01-01T00:00:00Z" }
cases:
  - name: stock is reserved, then released
    calls:
      - request: { method: POST, url: /api/inventory/reserve }
        response: { status: 200, body: { status: reserved, reservationId: res-1 } }
        result: succeeded
      - call: undo
        request: { method: DELETE, url: /api/inventory/res-1/release }
        response: { status: 200, body: { status: undone } }
        result: succeeded
      - { call: undo, response: { status: 404, body: { code: unknown_path } }, result: misconfigured }

  - name: failures
    calls:
      - { response: { status: 422, body: { code: out_of_stock } }, result: rejected }
      - { response: { status: 500 }, result: unknown }
      - call: lookup
        request: { url: /api/inventory/by-key/test-key }
        response: { status: 404, body: { code: not_found } }
        result: not_found
      - { call: lookup, response: { status: 404, body: { code: unknown_path } }, result: unknown }
