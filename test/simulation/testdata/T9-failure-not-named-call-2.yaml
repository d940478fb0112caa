seed: 2
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: answer, what: "429", order: 4, event: 1, at: alpha}
  - {move: answer, what: "429", order: 4, event: 1, at: alpha}
  - {move: write, what: placed, order: 4, event: 1}
      # order 4: call of event 1 at alpha, request: retry
      # order 4: waiting; 1 create RUNNING
  - {move: wait, for: 2h0m0s}
      # order 4: call of event 1 at alpha, request: retry
  - {move: write, what: placed, order: 7, event: 6}
      # order 7: call of event 6 at alpha, request: succeeded
      # order 7: completed; 6 create COMPLETED
  - {move: status}
      # order 4: BROKEN T9/failure-not-named/call: the call of event 1 at alpha keeps getting 429, but status has []
