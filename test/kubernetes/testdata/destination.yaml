destination: @SOURCE@-@ACTION@
aggregate: @SOURCE@
on: placed
after: [@AFTER@]
base_url: "${env:API_URL}"
auth: { bearer: "${file:secrets/destinations/api-key}" }
idempotent: false
compensation_hold: { count: 1000 } # half of the orders are rejected on purpose
request:
  url: /actions/@ACTION@
  body: { order: "{{ event.order }}", reject: "{{ event.rejectedBy == '@ACTION@' }}" }
result:
  - succeeded: response.status == "done"
  - rejected: response.status == "rejected"
lookup:
  url: /calls/{{ key }}
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - not_found: response.status == "missing"
  consistency_delay: 2s
undo:
  method: POST
  url: /actions/undo-@ACTION@
  body: { order: "{{ request.order }}" }
  result:
    - succeeded: response.status == "done"
  lookup:
    url: /calls/{{ key }}
    result:
      - succeeded: response.status == "done"
      - not_found: response.status == "missing"
    consistency_delay: 2s
