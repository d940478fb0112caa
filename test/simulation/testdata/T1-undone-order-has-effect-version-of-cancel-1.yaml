seed: 1
source: {versioned: true}
destinations:
  - {name: beta, events: [placed, shipped]}
moves:
  - {move: write, what: placed, order: 26, event: 1}
      # order 26: call of event 1 at beta, request: succeeded
      # order 26: completed; 1 create COMPLETED
  - {move: write, what: shipped, order: 26, event: 2}
      # order 26: call of event 2 at beta, request: succeeded
      # order 26: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: write, what: canceled, order: 26, event: 3, version: same}
      # order 26: undo of event 1 at beta, request: succeeded
      # order 26: undone; 1 create COMPENSATED; 2 change COMPLETED
      # order 26: BROKEN T1/undone-order-has-effect/version-of-cancel: the order is undone, but the call of event 2 at beta is done
