# Reserves the order's items, and releases them if the order is not completed.
destination: stock
on: order.placed
base_url: "${env:STOCK_URL}"
idempotent: { same_response: true }
request:
  url: /reservations
  body: { reference: "{{ event.orderId }}", skus: "{{ event.skus }}" }
result:
  - rejected: status == 422 && response.error == "out_of_stock"
  - succeeded: response.status == "reserved"
undo:
  method: POST
  url: /reservations/{{ response.id }}/release
  result:
    - succeeded: response.status == "released"
