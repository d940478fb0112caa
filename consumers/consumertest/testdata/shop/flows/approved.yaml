steps:
  - event: placed
    payload: { card: needs-approval, cents: 500 }
    calls: [{ destination: payments, result: pending }]
  - callback: payments
    calls: [{ destination: payments, call: poll, response: { status: 200, body: { id: any-charge } } }]
status: Completed
