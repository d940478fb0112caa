# Reads the reservation, and rejects the order if a line is missing. It changes nothing.
destination: check-stock
on: order.placed
base_url: "${env:STOCK_URL}"
idempotent: true
request: { method: GET, url: "/reservations/{{ from.stock.id }}" }
result:
  - rejected: response.status == "partial"
  - succeeded: response.status == "reserved"
undo: none
