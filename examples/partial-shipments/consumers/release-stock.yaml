# Releases the items that have not shipped. Because it reads "from", it waits until the earlier
# captures have finished.
destination: release-stock
on: remainder.canceled
on_rejected: park
base_url: "${env:STOCK_URL}"
idempotent: { same_response: true }
request:
  url: /reservations/{{ from.stock.id }}/release
  body: { skus: "{{ event.skus }}" }
result:
  - succeeded: response.status == "released"
undo: none
