steps:
  - event: trip.requested
    payload: { flight: LH400, hotel: Plaza, card: needs-approval, cents: 89900, email: ada@example.com }
    calls:
      - { destination: flight, response: { status: 200, body: { id: any-seat } } }
      - hotel
      - destination: payment
        after: [flight, hotel]
        request: { body: { card: needs-approval, cents: 89900 } }
        result: pending
  - callback: payment
    calls:
      - { destination: payment, call: poll }
      - { destination: email, after: payment }
  - event: trip.canceled
    calls:
      - { destination: payment, call: undo, response: { status: 200, body: { cents: 89900 } } }
      - { destination: hotel, call: undo }
      - { destination: flight, call: undo }
status: Undone
