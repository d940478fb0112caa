seed: 30461
source: {no_lifecycle: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped, placed], from: alpha, if_from: true}
moves:
  - {move: write, what: placed, order: 3, event: 1}
      # order 3: call of event 1 at alpha, request: succeeded
      # order 3: call of event 1 at gamma, request: succeeded
      # order 3: completed; 1 change COMPLETED
  - {move: write, what: shipped, order: 3, event: 8}
      # order 3: completed; 1 change COMPLETED; 8 change COMPLETED
      # order 3: BROKEN T2/missing-call-reads-completed: the event is COMPLETED, but the call of event 8 at gamma is not in effect
