event:
  orderId: 1001
  metadata: { name: Ada Lovelace, street: 2 Oak Ave, city: Austin, state: TX, postalCode: "78701", weightLbs: "2.5" }
cases:
  - name: shipped, then voided
    calls:
      - request: { method: POST, url: /shipments/v2409/ship }
        response: { status: 200, body: { ShipmentResponse: { ShipmentResults: { ShipmentIdentificationNumber: 1ZA1B2C30300000001 } } } }
        result: succeeded
      - call: undo
        request: { method: DELETE, url: /shipments/v2409/void/cancel/1ZA1B2C30300000001 }
        response: { status: 200, body: { VoidShipmentResponse: { SummaryResult: { Status: { Code: "1" } } } } }
        result: succeeded
      - { call: undo, response: { status: 400, body: { response: { errors: [{ code: "190117" }] } } }, result: succeeded }
      - { call: undo, response: { status: 400, body: { response: { errors: [{ code: "190102" }] } } }, result: parked } # too late
      - { call: undo, response: { status: 404, body: { response: { errors: [{ code: "404" }] } } }, result: misconfigured }

  - name: responses
    calls:
      - { response: { status: 400, body: { response: { errors: [{ code: "120802" }] } } }, result: rejected }
      - { response: { status: 400, body: { response: { errors: [{ code: "120100" }] } } }, result: parked } # wrong shipper number
      - { response: { status: 401, body: { response: { errors: [{ code: "250002" }] } } }, result: misconfigured }
