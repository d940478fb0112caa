# Gives the order to the warehouse. It runs last, so it is undone first.
destination: packing
on: order.placed
after: label
base_url: "${env:WAREHOUSE_URL}"
idempotent: { same_response: true }
request:
  url: /jobs
  body: { reservation: "{{ from.stock.id }}" }
result:
  - succeeded: response.status == "queued"
undo:
  method: POST
  url: /jobs/{{ response.id }}/cancel
  result:
    - rejected: status == 422 && response.error == "already_packed"
    - succeeded: response.status == "canceled" # must also match if stop-packing has canceled the job
