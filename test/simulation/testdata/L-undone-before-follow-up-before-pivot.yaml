seed: 1486800233
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [shipped], pivot: event, delay: 25h}
  - {name: delta, events: [shipped], from: beta, idempotent: "true"}
moves:
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: edited, order: 2, event: 2}
  - {move: write, what: shipped, order: 2, event: 3}
      # order 2: call of event 3 at delta, request: succeeded
  - {move: act, what: compensate, order: 2, event: 1}
      # order 2: undo of event 2 at beta, request: succeeded
      # order 2: undo of event 1 at alpha, request: succeeded
      # order 2: needs-action; 1 create COMPENSATED; 2 change COMPENSATED; 3 change RUNNING (gamma parked: create_compensated)
      # order 2: BROKEN L/undone-before-follow-up: the undo of event 2 at beta was sent while the call of event 3 at delta built on it
