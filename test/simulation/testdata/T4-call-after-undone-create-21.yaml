seed: 21
source: {}
destinations:
  - {name: alpha, events: [placed, edited]}
  - {name: delta, events: [edited], pivot: event}
moves:
  - {move: write, what: placed, order: 10, event: 1}
      # order 10: call of event 1 at alpha, request: succeeded
      # order 10: completed; 1 create COMPLETED
  - {move: act, what: compensate, order: 10, event: 1}
      # order 10: undo of event 1 at alpha, request: succeeded
      # order 10: undone; 1 create COMPENSATED
  - {move: write, what: edited, order: 10, event: 2}
      # order 10: call of event 2 at alpha, request: succeeded
      # order 10: needs-action; 1 create COMPENSATED; 2 change RUNNING (delta parked: create_compensated)
      # order 10: BROKEN T4/call-after-undone-create: the call of event 2 at alpha was sent after event 1 was undone
