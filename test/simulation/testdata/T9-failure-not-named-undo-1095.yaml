seed: 1095
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: unreachable, at: alpha, undo: true}
  - {move: write, what: placed, order: 15, event: 1}
      # order 15: call of event 1 at alpha, request: succeeded
      # order 15: completed; 1 create COMPLETED
  - {move: act, what: compensate, order: 15, event: 1}
      # order 15: undo of event 1 at alpha, request: not_sent
      # order 15: waiting; 1 create COMPENSATING
  - {move: wait, for: 6m0s}
      # order 15: undo of event 1 at alpha, request: not_sent
  - {move: pause, at: alpha}
  - {move: status}
      # order 15: BROKEN T9/failure-not-named/undo: the undo of event 1 at alpha keeps getting unreachable, but status has [{"alpha" "Paused. operator paused alpha: “simulation”. before the pause, calls failed with unreachable"}]
