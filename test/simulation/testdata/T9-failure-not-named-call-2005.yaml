seed: 2005
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped], handler: true}
moves:
  - {move: answer, what: "403", order: 18, event: 1, at: gamma, undo: true}
  - {move: answer, what: "403", order: 18, event: 1, at: gamma, undo: true}
  - {move: write, what: shipped, order: 18, event: 1}
      # order 18: call of event 1 at gamma, request: succeeded
      # order 18: completed; 1 change COMPLETED
  - {move: break, what: "429", at: gamma}
  - {move: act, what: compensate, order: 18, event: 1}
      # order 18: undo of event 1 at gamma, request: misconfigured
      # order 18: waiting; 1 change COMPENSATING
  - {move: write, what: shipped, order: 17, event: 2}
      # order 17: call of event 2 at gamma, request: retry
      # order 17: waiting; 2 change RUNNING
  - {move: wait, for: 6m0s}
      # order 17: call of event 2 at gamma, request: retry
      # order 18: undo of event 1 at gamma, request: misconfigured
  - {move: status}
      # order 17: BROKEN T9/failure-not-named/call: the call of event 2 at gamma keeps getting 429, but status has [{"gamma" "Misconfigured. gamma returned an error. status 403"}]
