# A flow's clock starts on January 1, 2026. This invoice is still open after 30 days, so the
# customer is reminded.
aggregate: reminder
meta: { aggregateId: r-1 }
steps:
  - { event: reminder.set, payload: { invoiceId: i-7, customerId: c-1, email: kim@example.com, sendAt: "2026-01-31T09:00:00Z" } }
  - wait: 30d
  - wait: 9h
    calls:
      - { destination: check, request: { url: /invoices/i-7/reminders/r-1 }, response: { status: 200, body: { due: true } } }
      - { destination: remind, after: check, response: { status: 202 } }
status: Completed
