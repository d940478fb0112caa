# Voids the label that an edit has replaced. A void cannot be undone, so it runs after label, which
# is the last step that can refuse the edit.
destination: void-label
on: order.edited
when: has(event.country)
after: label
on_rejected: park
base_url: "${env:SHIPPING_URL}"
idempotent: { same_response: true }
request: { url: "/labels/{{ event.previousLabelId }}/void" }
result:
  - rejected: status == 422 && response.error == "already_used"
  - succeeded: response.status == "voided"
undo: none
