# `ebb status` names both errors of a Go handler whose calls get a 429 while its undos get a 403.
seed: 2005
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped], handler: true}
moves:
  - {move: answer, what: "403", order: 18, event: 1, at: gamma, undo: true}
  - {move: answer, what: "403", order: 18, event: 1, at: gamma, undo: true}
  - {move: write, what: shipped, order: 18, event: 1}
  - {move: break, what: "429", at: gamma}
  - {move: act, what: compensate, order: 18, event: 1}
  - {move: write, what: shipped, order: 17, event: 2}
  - {move: wait, for: 6m0s}
  - {move: status}
