# Reserves a room in the simulated inventory.
destination: room
aggregate: booking
on: booking.placed
base_url: "${env:INVENTORY_URL}"
idempotent: true
request:
  method: POST
  url: /api/inventory/reserve
  body: { booking: "{event:$.id}", guest: "{event:$.guest}" }
undo:
  method: DELETE
  url: /api/inventory/{reservation}/release
  extract: { reservation: "response:$.reservationId" }
