seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited], pivot: event}
moves:
  - {move: write, what: placed, order: 1, event: 1}
      # order 1: call of event 1 at alpha, request: succeeded
      # order 1: completed; 1 create COMPLETED
  - {move: act, what: cancel, order: 1, event: 1}
      # order 1: undo of event 1 at alpha, request: succeeded
      # order 1: undone; 1 create COMPENSATED
  - {move: write, what: edited, order: 1, event: 2}
      # order 1: needs-action; 1 create COMPENSATED; 2 change RUNNING (beta parked: create_compensated)
  - {move: act, what: manual, order: 1, event: 2, at: beta}
      # order 1: undone; 1 create COMPENSATED; 2 change COMPLETED
      # order 1: BROKEN T1/undone-order-has-effect/after-action: the order is undone, but the call of event 2 at beta is done
