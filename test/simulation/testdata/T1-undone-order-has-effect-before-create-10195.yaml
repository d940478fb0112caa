seed: 10195
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 20, event: 1}
      # order 20: call of event 1 at alpha, request: succeeded
      # order 20: completed; 1 create COMPLETED
  - {move: write, what: placed, order: 20, event: 2, version: lower}
      # order 20: needs-action; 1 create COMPLETED; 2 extra_create RUNNING (alpha parked: extra_create)
  - {move: act, what: cancel, order: 20, event: 1}
      # order 20: undo of event 1 at alpha, request: succeeded
      # order 20: needs-action; 1 create COMPENSATED; 2 extra_create RUNNING (alpha parked: extra_create)
  - {move: act, what: manual, order: 20, event: 2, at: alpha}
      # order 20: undone; 1 create COMPENSATED; 2 extra_create COMPLETED
      # order 20: BROKEN T1/undone-order-has-effect/before-create: the order is undone, but the call of event 2 at alpha is done
