aggregate: reminder
outbox: { table: billing.reminder_outbox }
created_by: reminder.set
unique_by: { reminder.set: once }
customer: $.customerId # lets an erasure find the email address
