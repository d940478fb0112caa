# Refunds the price of a returned item.
destination: refund
on: item.returned
on_rejected: compensate
labels: { do: refund }
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: /payments/{{ from.capture.id }}/refunds
  body: { amount: "{{ event.amount }}" }
result:
  - rejected: status == 422 && response.error in ["already_refunded", "amount_too_large"]
  - succeeded: response.status == "refunded"
undo: none
