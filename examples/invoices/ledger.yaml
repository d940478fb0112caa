# Books each invoice, and cancels the entry if its saga is compensated.
destination: ledger
aggregate: invoice
on: InvoiceIssued
handler: go
idempotent: { same_response: true } # a retry has the same result as the first attempt
timeout: 5s
input: { document: "{{ event.invoiceId }}", amount: "{{ event.total }}", currency: "{{ event.currency }}" }
