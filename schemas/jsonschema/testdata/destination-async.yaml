destination: pay
on: Placed
base_url: https://pay.example.com
auth: { aws: { region: eu-west-1, service: execute-api, access_key_id: "${env:ID}", secret_access_key: "${env:KEY}", session_token: "${env:T}" } }
proxy: "${env:PROXY}"
tls: { ca: ca.pem, cert: cert.pem, key: key.pem }
idempotent: { same_response: true, window: 48h }
pending_timeout: 1h
rate_limit: { per_second: 0.5, burst: 2 }
breaker: { after: 5, probe: 1s, probe_max: 1m }
compensation_hold: { count: 10 }
retry: { retry_after: { body: $.wait, format: seconds } }
request: { form: { tags: [a, b] }, form_lists: repeated }
result: &rules
  - succeeded: response.paid
  - pending: response.open
  - rejected: response.declined
  - retry: status == 400
  - misconfigured: status == 406
  - unknown: status == 409
lookup: &lookup
  method: POST
  read_only: true
  url: /search
  body: { key: "{{ key }}" }
  record: response.items.first()
  result: [ { succeeded: response.paid }, { not_found: status == 404 } ]
routes:
  - url: /payments
    result: *rules
    poll: &poll { url: /status, query: { id: "{{ response.id }}" }, record: response.item, result: [ { succeeded: response.paid } ] }
    callback: &callback { id: response.id, record: response.item, result: [ { succeeded: response.paid } ] }
    undo: { method: POST, url: /refunds, result: *rules, poll: *poll, callback: *callback, lookup: *lookup }
