steps:
  - event: placed
    payload: { card: declined, cents: 500 }
    calls: [{ destination: payments, result: rejected }]
status: Undone
