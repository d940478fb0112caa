seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed, shipped]}
moves:
  - {move: write, what: placed, order: 19, event: 1}
      # order 19: call of event 1 at alpha, request: succeeded
      # order 19: completed; 1 create COMPLETED
  - {move: write, what: canceled, order: 19, event: 3}
      # order 19: undo of event 1 at alpha, request: succeeded
      # order 19: undone; 1 create COMPENSATED
  - {move: write, what: shipped, order: 19, event: 7}
      # order 19: call of event 7 at alpha, request: succeeded
      # order 19: undone; 1 create COMPENSATED; 7 change COMPLETED
      # order 19: BROKEN T4/call-after-cancel: the call of event 7 at alpha was sent after event 1 was undone
