# Asks a person to approve the order, and undoes it if they refuse or do not answer within two days.
destination: approval
on: order.placed
after: authorize
base_url: "${env:SHOP_URL}"
idempotent: true
request:
  url: /approvals
  body: { order: "{{ event.orderId }}" }
result: &states
  - pending: response.status == "open"
  - succeeded: response.status == "approved"
  - rejected: response.status in ["refused", "withdrawn"]
poll: { url: "/approvals/{{ response.id }}", result: *states }
callback: { id: response.id }
pending_timeout: 2d
on_timeout: compensate
abort: { method: POST, url: "/approvals/{{ response.id }}/withdraw" }
undo:
  method: POST
  url: /approvals/{{ response.id }}/withdraw
  result:
    - succeeded: response.status == "withdrawn"
