# An invoice is issued, and the ledger books its total.
steps:
  - event: InvoiceIssued
    payload: { invoiceId: INV-1, customer: ada, total: 99.90, currency: EUR }
    calls:
      - { destination: ledger, request: { body: { document: INV-1, amount: 99.90, currency: EUR } } }
status: Completed
