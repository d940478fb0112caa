# The guest's card is declined, so the room is released.
aggregate: booking
steps:
  - event: booking.placed
    payload: { id: b-1, guest: reject-billing, total: "80.00", currency: EUR }
    calls:
      - { destination: room, response: { status: 200, body: { status: reserved, reservationId: res_1 } } }
      - { destination: payment, result: rejected, response: { status: 422, body: { code: card_declined } } }
      - destination: room
        call: undo
        request: { url: /api/inventory/res_1/release }
        response: { status: 200, body: { status: undone } }
status: Undone
