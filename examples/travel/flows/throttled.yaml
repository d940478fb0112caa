steps:
  - event: trip.requested
    payload: { flight: busy, hotel: Plaza, card: visa, cents: 89900, email: ada@example.com }
    calls:
      - { destination: flight, result: retry }
      - hotel
      - { destination: flight, response: { status: 200, body: { id: any-seat } } }
      - payment
      - email
status: Completed
