# Refunds a returned item from the payment that the shop's own page has taken. No undo of Ebb's moves money.
destination: refund
on: item.returned
after: stock
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: /payments/{{ event.paymentId }}/refunds
  body: { amount: "{{ event.amount }}" }
result:
  - rejected: status == 422 && response.error in ["already_refunded", "amount_too_large", "card_closed"]
  - succeeded: response.status == "refunded"
undo: none
