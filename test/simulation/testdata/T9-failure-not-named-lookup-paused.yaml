# `ebb status` names the error of a failing lookup even after an operator has paused its
# destination.
seed: 2977010635
source: {}
destinations:
  - {name: beta, events: [placed], lookup: true}
moves:
  - {move: break, what: unreachable, at: beta}
  - {move: delay, order: 10, event: 1, at: beta}
  - {move: write, what: placed, order: 10, event: 1}
  - {move: wait, for: 6m0s}
  - {move: wait, for: 2h0m0s}
  - {move: pause, at: beta}
  - {move: wait, for: 6m0s}
  - {move: status}
