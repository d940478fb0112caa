event: { orderId: 1, customerId: c-1, totalAmount: 99.90, currency: USD, shippingType: domestic }
cases:
  - name: a domestic shipment is booked, then canceled
    calls:
      - request: { url: /api/domestic-shipping }
        response: &confirmed { status: 200, body: { status: confirmed, shipmentId: sh-1 } }
        result: succeeded
      - call: undo
        request:
          url: /api/domestic-shipping/sh-1/cancel
          body: { shipmentId: sh-1, orderId: 1, customerId: c-1, reason: payment_failed }
        response: { status: 200, body: { status: undone } }
        result: succeeded

  - name: an international shipment takes the other route
    event: { shippingType: international }
    calls:
      - { request: { url: /api/international-shipping }, response: *confirmed, result: succeeded }
      - { call: undo, request: { url: /api/international-shipping/sh-1/cancel } }

  - name: an unknown shipping type is parked
    event: { shippingType: drone }
    calls: [ { result: parked, reason: no route matches } ]

  - name: an undeliverable address is a rejection
    calls: [ { response: { status: 422, body: { code: address_undeliverable } }, result: rejected } ]
