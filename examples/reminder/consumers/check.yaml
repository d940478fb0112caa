# Asks your service, when the reminder's time comes, whether it is still needed.
destination: check
aggregate: reminder
on: reminder.set
delay: $.sendAt
base_url: "${env:BILLING_URL}"
idempotent: true
request: { method: GET, url: "/invoices/{{ event.invoiceId }}/reminders/{{ meta.aggregateId }}" }
result: [succeeded: status == 200 && has(response.due)]
undo: none
