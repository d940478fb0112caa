only: payments
steps:
  - event: example.created
    payload: { customer: needs-approval }
    calls:
      - { destination: payments, result: pending }
      - { destination: payments, call: poll, response: { status: 200, body: { id: any-payment, status: paid } } }
  - event: example.canceled
    calls: [{ destination: payments, call: undo }]
status: Undone
