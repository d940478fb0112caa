# `ebb status` names the error of an undo that cannot reach its destination, even after an operator
# has paused that destination.
seed: 1095
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: unreachable, at: alpha, undo: true}
  - {move: write, what: placed, order: 15, event: 1}
  - {move: act, what: compensate, order: 15, event: 1}
  - {move: wait, for: 6m0s}
  - {move: pause, at: alpha}
  - {move: status}
