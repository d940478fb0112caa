# Confirms the reservation once the payment is captured.
destination: confirm-stock
on: order.placed
after: capture
pivot: true # a free order skips the capture
base_url: "${env:STOCK_URL}"
idempotent: { same_response: true }
request: { url: "/reservations/{{ from.stock.id }}/confirm" }
result:
  - rejected: status == 422 && response.error == "reservation_expired"
  - succeeded: response.status == "confirmed"
undo: none
