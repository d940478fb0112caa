seed: 10
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], from: alpha}
moves:
  - {move: write, what: placed, order: 17, event: 1}
      # order 17: call of event 1 at alpha, request: succeeded
      # order 17: completed; 1 create COMPLETED
  - {move: write, what: shipped, order: 17, event: 2}
      # order 17: call of event 2 at beta, request: succeeded
      # order 17: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: write, what: canceled, order: 17, event: 3, version: lower}
      # order 17: undo of event 1 at alpha, request: succeeded
      # order 17: undone; 1 create COMPENSATED; 2 change COMPLETED
      # order 17: BROKEN L/undone-before-follow-up: the undo of event 1 at alpha was sent while the call of event 2 at beta built on it
