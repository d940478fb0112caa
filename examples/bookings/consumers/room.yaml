# Reserves a room in the simulated inventory.
destination: room
aggregate: booking
on: booking.placed
base_url: "${env:INVENTORY_URL}"
idempotent: true
request:
  method: POST
  url: /api/inventory/reserve
  body: { booking: "{{ event.id }}", guest: "{{ event.guest }}" }
result:
  - succeeded: response.status == "reserved"
  - rejected: status == 422 && response.code == "out_of_stock"
undo:
  method: DELETE
  url: /api/inventory/{{ response.reservationId }}/release
  result:
    - succeeded: response.status == "undone"
