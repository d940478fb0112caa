# Voids the authorization that an edit has replaced. A void cannot be undone, so it runs after
# label, which is the last step that can refuse the edit.
destination: void-payment
on: order.edited
when: has(event.total)
after: label
on_rejected: park
base_url: "${env:PAYMENTS_URL}"
idempotent: { same_response: true }
# Do not void from.authorize.id. During an edit of the total, and after it, that is the new
# authorization. This is why the capture needs no change, and why the event must name the old one.
request: { url: "/payments/{{ event.previousPaymentId }}/cancel" }
result:
  - rejected: status == 422 && response.error == "already_captured"
  - succeeded: response.status in ["canceled", "expired"]
undo: none
