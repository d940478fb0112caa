seed: 1041
source: {}
destinations:
  - {name: beta, events: [placed]}
  - {name: gamma, events: [edited], on_rejected: ignore, undo: none}
  - {name: delta, events: [edited], from: gamma, on_rejected: park}
moves:
  - {move: answer, what: reject, order: 6, event: 1, at: beta}
  - {move: write, what: placed, order: 6, event: 1}
      # order 6: call of event 1 at beta, request: rejected
      # order 6: undone; 1 create COMPENSATED
  - {move: write, what: edited, order: 6, event: 4}
      # order 6: call of event 4 at gamma, request: succeeded
      # order 6: needs-action; 1 create COMPENSATED; 4 change RUNNING (delta parked: create_compensated)
      # order 6: BROKEN T4/call-after-undone-create: the call of event 4 at gamma was sent after event 1 was undone
