steps:
  - event: trip.requested
    payload: { flight: LH400, hotel: Plaza, card: needs-approval, cents: 89900, email: ada@example.com }
    calls: [flight, hotel, { destination: payment, result: pending }]
  - wait: 31m
    calls:
      - { destination: payment, call: abort }
      - { destination: payment, call: poll, result: rejected }
      - { destination: hotel, call: undo }
      - { destination: flight, call: undo }
status: Undone
