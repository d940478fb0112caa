# Refunds the price of a returned item. A rejected refund leaves a debt, so it waits for an operator.
destination: refund
on: item.returned
labels: { do: refund }
when: event.amount > 0
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: /payments/{{ from.capture.id }}/refunds
  body: { amount: "{{ event.amount }}" }
result:
  - rejected: status == 422 && response.error in ["already_refunded", "amount_too_large", "card_closed"]
  - succeeded: response.status == "refunded"
undo: none
