seed: 30267
source: {}
destinations:
  - {name: alpha, events: [placed], pending: callback}
  - {name: delta, events: [returned], from: alpha}
moves:
  - {move: write, what: placed, order: 28, event: 1}
      # order 28: call of event 1 at alpha, request: succeeded
      # order 28: completed; 1 create COMPLETED
  - {move: write, what: returned, order: 28, event: 2}
      # order 28: call of event 2 at delta, request: succeeded
      # order 28: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: reverse, order: 28, event: 1, at: alpha}
      # order 28: a webhook says that the call of event 1 at alpha is declined
      # order 28: needs-action; 1 create COMPLETED; 2 change COMPLETED
  - {move: act, what: accept-conflict, order: 28, event: 1, at: alpha}
      # order 28: needs-action; 1 create RUNNING (alpha parked: rejected); 2 change COMPLETED
  - {move: act, what: manual, order: 28, event: 1, at: alpha}
      # order 28: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: act, what: compensate, order: 28, event: 1}
      # order 28: undo of event 1 at alpha, request: succeeded
      # order 28: undo of event 2 at delta, request: succeeded
      # order 28: undone; 1 create COMPENSATED; 2 change COMPENSATED
      # order 28: BROKEN L/undone-before-follow-up: the undo of event 1 at alpha was sent while the call of event 2 at delta built on it
