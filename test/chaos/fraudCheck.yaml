destination: fraudCheck
aggregate: order
on: OrderCreated
base_url: "${env:FRAUDCHECK_URL}"
idempotent: true
timeout: 3s
concurrency: 64
retry: { max_attempts: 4, max_elapsed: 1h, base: 50ms, max: 1s }
breaker: { after: 20, probe: 100ms, probe_max: 1s }
request:
  url: /api/fraud/check
  body: { orderId: "{{ event.orderId }}", customerId: "{{ event.customerId }}" }
result:
  - succeeded: has(response.riskScore)
  - pending: status == 202
  - rejected: status == 422 && response.code == "fraud_declined"
  - unknown: status == 409 && response.code == "in_progress"
lookup:
  url: /api/fraudCheck/by-key/{{ key }}
  consistency_delay: 3s
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - pending: response.status == "in_progress"
    - not_found: status == 404 && response.code == "not_found"
undo: none
