seed: 22
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: delta, events: [returned, edited]}
moves:
  - {move: write, what: placed, order: 25, event: 1}
      # order 25: call of event 1 at alpha, request: succeeded
      # order 25: completed; 1 create COMPLETED
  - {move: write, what: edited, order: 25, event: 2}
      # order 25: call of event 2 at delta, request: succeeded
      # order 25: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: break, what: unreachable, order: 25, at: delta, undo: true}
  - {move: act, what: compensate, order: 25, event: 1}
      # order 25: undo of event 2 at delta, request: not_sent
      # order 25: undo of event 1 at alpha, request: succeeded
      # order 25: waiting; 1 create COMPENSATED; 2 change COMPENSATING
  - {move: wait, for: 6m0s}
      # order 25: undo of event 2 at delta, request: not_sent
  - {move: write, what: edited, order: 27, event: 2}
      # order 27: call of event 2 at delta, request: succeeded
      # order 27: completed; 2 change COMPLETED
  - {move: status}
      # order 25: BROKEN T9/failure-not-named/undo: the undo of event 2 at delta keeps getting unreachable, but status has []
