seed: 30547
source: {}
destinations:
  - {name: alpha, events: [placed], pivot: "true", pending: callback}
  - {name: beta, events: [edited]}
  - {name: delta, events: [canceled], from: beta, if_from: true}
moves:
  - {move: write, what: placed, order: 28, event: 6}
      # order 28: call of event 6 at alpha, request: succeeded
      # order 28: completed; 6 create COMPLETED
  - {move: write, what: edited, order: 28, event: 7}
      # order 28: call of event 7 at beta, request: succeeded
      # order 28: completed; 6 create COMPLETED; 7 change COMPLETED
  - {move: reverse, order: 28, event: 6, at: alpha}
      # order 28: a webhook says that the call of event 6 at alpha is declined
      # order 28: needs-action; 6 create COMPLETED; 7 change COMPLETED
  - {move: act, what: cancel, order: 28, event: 6}
  - {move: write, what: canceled, order: 28, event: 9}
      # order 28: call of event 9 at delta, request: succeeded
      # order 28: needs-action; 6 create COMPLETED; 7 change COMPLETED; 9 cancel COMPLETED
  - {move: act, what: accept-conflict, order: 28, event: 6, at: alpha}
      # order 28: undo of event 7 at beta, request: succeeded
      # order 28: undone; 6 create COMPENSATED; 7 change COMPENSATED; 9 cancel COMPLETED
      # order 28: BROKEN L/undone-before-follow-up: the undo of event 7 at beta was sent while the call of event 9 at delta built on it
