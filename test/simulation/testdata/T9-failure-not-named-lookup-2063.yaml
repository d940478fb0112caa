# `ebb status` names the 500 that a Go handler's lookup keeps getting.
seed: 2063
source: {}
destinations:
  - {name: beta, events: [placed], lookup: true, handler: true}
moves:
  - {move: break, what: "500", at: beta}
  - {move: write, what: placed, order: 11, event: 1}
  - {move: wait, for: 6m0s}
  - {move: status}
