steps:
  - event: trip.requested
    payload: { flight: LH400, hotel: no-response, card: visa, cents: 89900, email: ada@example.com }
    calls:
      - { destination: flight, response: { status: 200, body: { id: any-seat } } }
      - { destination: hotel, result: unknown }
      - { destination: hotel, call: lookup }
      - payment
      - email
status: Completed
