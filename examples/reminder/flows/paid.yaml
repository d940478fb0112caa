# This invoice has been paid, or has a newer reminder. No email is sent, and the reminder completes
# all the same.
aggregate: reminder
steps:
  - { event: reminder.set, payload: { invoiceId: i-7, customerId: c-1, email: kim@example.com, sendAt: "2026-01-31T09:00:00Z" } }
  - { wait: 31d, calls: [{ destination: check, response: { status: 200, body: { due: false } } }] }
status: Completed
