# Captures the value of one parcel. It has no undo, because the right refund for a parcel depends on
# the returns since. Money goes back only through item.returned.
destination: capture
on: order.shipped
when: event.amount > 0
pivot: event
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
request:
  url: /payments/{{ from.authorize.id }}/capture
  body: { amount: "{{ event.amount }}", final: false }
result:
  - rejected: status == 422 && response.error in ["payment_canceled", "payment_expired"]
  - succeeded: response.status == "captured"
undo: none
