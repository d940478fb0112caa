# An owed call that is sent after its order was undone does not repeat a request that names the undone call.
seed: 2929268743
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped], from: alpha, on_rejected: park, undo: none, impatient: true}
moves:
  - {move: break, what: "403", at: gamma}
  - {move: write, what: placed, order: 12, event: 1}
  - {move: write, what: shipped, order: 12, event: 2}
  - {move: wait, for: 2h0m0s}
  - {move: calm}
  - {move: act, what: compensate, order: 12, event: 1}
  - {move: act, what: retry, order: 12, event: 2, at: gamma}
