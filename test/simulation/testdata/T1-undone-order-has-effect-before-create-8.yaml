seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
moves:
  - {move: write, what: edited, order: 29, event: 1}
      # order 29: call of event 1 at beta, request: succeeded
      # order 29: completed; 1 change COMPLETED
  - {move: write, what: placed, order: 29, event: 3}
      # order 29: call of event 3 at alpha, request: succeeded
      # order 29: completed; 1 change COMPLETED; 3 create COMPLETED
  - {move: act, what: compensate, order: 29, event: 3}
      # order 29: undo of event 3 at alpha, request: succeeded
      # order 29: undone; 1 change COMPLETED; 3 create COMPENSATED
      # order 29: BROKEN T1/undone-order-has-effect/before-create: the order is undone, but the call of event 1 at beta is done
