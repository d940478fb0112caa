# Takes a seller's share of a return back, once the customer has been refunded.
destination: reversal
on: item.returned
when: event.sellerAmount > 0
after: refund
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  # Do not reverse from.transfer.id. That is the order's latest transfer, which may be another
  # seller's.
  url: /transfers/{{ event.transferId }}/reversals
  body: { amount: "{{ event.sellerAmount }}" }
result:
  - rejected: status == 422 && response.error == "insufficient_balance"
  - succeeded: response.status == "reversed"
undo: none
