seed: 36
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped]}
moves:
  - {move: write, what: placed, order: 23, event: 1}
      # order 23: call of event 1 at alpha, request: succeeded
      # order 23: completed; 1 create COMPLETED
  - {move: write, what: shipped, order: 23, event: 2}
      # order 23: call of event 2 at beta, request: succeeded
      # order 23: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: write, what: canceled, order: 23, event: 3, version: lower}
      # order 23: undo of event 1 at alpha, request: succeeded
      # order 23: undone; 1 create COMPENSATED; 2 change COMPLETED
      # order 23: BROKEN T1/undone-order-has-effect/undone-lifecycle: the order is undone, but the call of event 2 at beta is done
