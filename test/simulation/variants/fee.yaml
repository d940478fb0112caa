# Charges a fee to the order's card. It is owed even if the order is canceled.
destination: fee
on: fee.incurred
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: /fees
  body: { payment: "{{ from.authorize.id }}", amount: "{{ event.amount }}" }
result:
  - succeeded: response.status == "charged"
undo: none
