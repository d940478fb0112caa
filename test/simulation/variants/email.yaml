# Tells the customer that the order has shipped.
destination: email
on: order.shipped
on_rejected: ignore
base_url: "${env:EMAIL_URL}"
idempotent: { same_response: true }
request: { url: /emails }
result:
  - succeeded: response.status == "sent"
undo: none
