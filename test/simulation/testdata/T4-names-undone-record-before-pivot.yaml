seed: 1486800233
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [shipped], pivot: event, delay: 25h}
  - {name: delta, events: [shipped], from: beta, idempotent: "true"}
moves:
  - {move: break, what: "500", at: delta}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: edited, order: 2, event: 2}
  - {move: write, what: shipped, order: 2, event: 3}
      # order 2: call of event 3 at delta, request: unknown
  - {move: act, what: compensate, order: 2, event: 1}
      # order 2: undo of event 2 at beta, request: succeeded
      # order 2: undo of event 1 at alpha, request: succeeded
      # order 2: needs-action; 1 create COMPENSATED; 2 change COMPENSATED; 3 change RUNNING (gamma parked: create_compensated)
  - {move: calm}
      # order 2: call of event 3 at delta, request: succeeded
      # order 2: BROKEN T4/names-undone-record: the call of event 3 at delta names the call of event 2 at beta, which was undone
