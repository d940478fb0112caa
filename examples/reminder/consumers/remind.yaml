# Sends the email if the reminder is still needed.
destination: remind
aggregate: reminder
on: reminder.set
when: from.check.due
on_rejected: ignore
base_url: "${env:MAIL_URL}"
idempotent: true
retry: { max_elapsed: 1h }
request:
  url: /messages
  body: { template: payment-due, to: "{{ event.email }}", invoice: "{{ event.invoiceId }}" }
result: [rejected: status == 422, succeeded: status == 202]
undo: none
