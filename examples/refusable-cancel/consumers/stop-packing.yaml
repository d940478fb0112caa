# Asks the warehouse to stop.
destination: stop-packing
on: cancel.requested
on_rejected: compensate
base_url: "${env:WAREHOUSE_URL}"
idempotent: { same_response: true }
request: { url: "/jobs/{{ from.packing.id }}/cancel" }
# Both answers are a success, because this call is a question. If refusals were rejections, a run of
# them would start a compensation hold.
result:
  - succeeded: status == 422 && response.error == "already_packed"
  - succeeded: response.status == "canceled"
undo: none
