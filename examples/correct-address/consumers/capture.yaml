# Captures the authorization when the order ships. Once the parcel has left, a cancel undoes nothing,
# whatever becomes of the capture. A rejected capture leaves a debt, so it waits for an operator.
destination: capture
on: order.shipped
labels: { do: capture, undo: refund, effect: charged }
when: event.total > 0
pivot: event
on_rejected: park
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
