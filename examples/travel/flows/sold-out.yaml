steps:
  - event: trip.requested
    payload: { flight: sold-out, hotel: Plaza, card: visa, cents: 89900, email: ada@example.com }
    calls:
      - { destination: flight, result: rejected }
      - hotel
      - { destination: hotel, call: undo }
status: Undone
