seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed], undo: by_key, unsafe_undo: true}
moves:
  - {move: crash, order: 12, event: 1, at: alpha, undo: true}
  - {move: write, what: placed, order: 12, event: 1}
      # order 12: call of event 1 at alpha, request: succeeded
      # order 12: completed; 1 create COMPLETED
  - {move: write, what: canceled, order: 12, event: 3}
      # order 12: undo of event 1 at alpha, request: succeeded crash
      # order 12: in-progress; 1 create COMPENSATING
  - {move: wait, for: 35m0s}
      # order 12: waiting; 1 create COMPENSATING
  - {move: wait, for: 10m0s}
      # order 12: undo of event 1 at alpha, request: succeeded
      # order 12: undone; 1 create COMPENSATED
      # order 12: BROKEN T3/undone-twice: the call of event 1 at alpha was undone twice
