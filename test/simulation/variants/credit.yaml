# Pays for a returned item with store credit, which the refund of the charge knows nothing of.
destination: credit
on: item.returned
after: capture
on_rejected: park
base_url: "${env:CREDIT_URL}"
idempotent: { same_response: true }
request:
  url: /credits
  body: { amount: "{{ event.amount }}" }
result:
  - succeeded: response.status == "granted"
undo: none
