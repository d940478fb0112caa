seed: 1
source: {}
destinations:
  - {name: beta, events: [placed]}
moves:
  - {move: break, what: "429", at: beta}
  - {move: write, what: placed, order: 24, event: 1}
      # order 24: call of event 1 at beta, request: retry
      # order 24: waiting; 1 create RUNNING
  - {move: act, what: skip, order: 24, event: 1, at: beta}
      # order 24: completed; 1 create COMPLETED
      # order 24: BROKEN T2/given-up-reads-completed: the event is COMPLETED, but the call of event 1 at beta was given up
