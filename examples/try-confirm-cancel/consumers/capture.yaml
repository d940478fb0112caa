# Confirms the payment once every try has succeeded. It is the first confirm because it is the most
# likely to fail. If it is rejected, Ebb can still cancel every try.
destination: capture
on: order.placed
after: [stock, authorize, label]
labels: { do: capture, undo: refund, effect: charged }
when: event.total > 0
pivot: true
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: /payments/{{ from.authorize.id }}/capture
result:
  - rejected: status == 422 && response.error in ["payment_canceled", "payment_expired"]
  - succeeded: response.status == "captured"
# Runs only if an operator compensates the order. It names no amount, so the API refunds whatever
# the returns have left.
undo:
  method: POST
  url: /payments/{{ response.id }}/refunds
  body: {}
  result:
    - succeeded: status == 422 && response.error == "already_refunded"
    - succeeded: response.status == "refunded"
