# An API that ignores idempotency keys, but can look a call up.
destination: stock
on: [order.placed, order.flagged, order.prepaid]
base_url: "${env:API_URL}"
timeout: 10m
retry: { base: 200ms, max: 4s, max_attempts: 100 }
breaker: { after: 1000 }
request:
  url: /calls/stock/{{ event.order }}
result: &result
  - retry: status == 409
  - rejected: status == 402
  - succeeded: response.status == "done"
lookup:
  url: /results/stock/{{ event.order }}
  result:
    - succeeded: response.status == "done"
undo:
  method: POST
  url: /calls/release/{{ response.order }}
  result: *result
