# The service's outbox, which is in Ebb's database and has the columns of package outbox.
aggregate: invoice
outbox:
  table: invoices.outbox
fields:
  aggregate: aggregatetype
  version: version
  time: created_at
created_by: InvoiceIssued
unique_by: { InvoiceIssued: once } # a second row for an invoice makes no calls
amount: $.total
currency: $.currency
customer: $.customer
