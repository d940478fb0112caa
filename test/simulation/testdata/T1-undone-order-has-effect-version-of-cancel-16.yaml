seed: 16
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 29, event: 2}
      # order 29: call of event 2 at alpha, request: succeeded
      # order 29: completed; 2 create COMPLETED
  - {move: write, what: placed, order: 29, event: 4}
      # order 29: needs-action; 2 create COMPLETED; 4 extra_create RUNNING (alpha parked: extra_create)
  - {move: act, what: retry, order: 29, event: 4}
      # order 29: call of event 4 at alpha, request: succeeded
      # order 29: completed; 2 create COMPLETED; 4 extra_create COMPLETED
  - {move: write, what: canceled, order: 29, event: 5, version: same}
      # order 29: undo of event 2 at alpha, request: succeeded
      # order 29: undone; 2 create COMPENSATED; 4 extra_create COMPLETED
      # order 29: BROKEN T1/undone-order-has-effect/version-of-cancel: the order is undone, but the call of event 4 at alpha is done
