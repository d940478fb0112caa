seed: 13
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 3, event: 1}
      # order 3: call of event 1 at alpha, request: succeeded
      # order 3: completed; 1 create COMPLETED
  - {move: act, what: compensate, order: 3, event: 1}
      # order 3: undo of event 1 at alpha, request: succeeded
      # order 3: undone; 1 create COMPENSATED
  - {move: write, what: placed, order: 3, event: 2, version: lower}
      # order 3: needs-action; 1 create COMPENSATED; 2 create RUNNING (alpha parked: superseded)
  - {move: act, what: manual, order: 3, event: 2, at: alpha}
      # order 3: undone; 1 create COMPENSATED; 2 create COMPLETED
      # order 3: BROKEN T1/undone-order-has-effect/other-lifecycle: the order is undone, but the call of event 2 at alpha is done
