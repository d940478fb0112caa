# `ebb status` names a call that keeps getting a 429, although another order's call has just
# succeeded.
seed: 2
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: answer, what: "429", order: 4, event: 1, at: alpha}
  - {move: answer, what: "429", order: 4, event: 1, at: alpha}
  - {move: write, what: placed, order: 4, event: 1}
  - {move: wait, for: 2h0m0s}
  - {move: write, what: placed, order: 7, event: 6}
  - {move: status}
