# Pays one seller's share. It reads from.capture, so no seller is paid before the customer has been
# charged.
destination: transfer
on: share.earned
when: event.amount > 0
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: /transfers
  body: { payment: "{{ from.capture.id }}", seller: "{{ event.sellerId }}", amount: "{{ event.amount }}" }
result:
  - rejected: status == 422 && response.error == "account_closed"
  - succeeded: response.status == "paid"
undo: # runs if an operator undoes the order, and takes back whatever the returns have left
  method: POST
  url: /transfers/{{ response.id }}/reversals
  result:
    - succeeded: status == 422 && response.error == "already_reversed"
    - succeeded: response.status == "reversed"
