# `ebb status` names an undo that cannot reach its destination, although another order's call has
# just succeeded there.
seed: 22
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: delta, events: [returned, edited]}
moves:
  - {move: write, what: placed, order: 25, event: 1}
  - {move: write, what: edited, order: 25, event: 2}
  - {move: break, what: unreachable, order: 25, at: delta, undo: true}
  - {move: act, what: compensate, order: 25, event: 1}
  - {move: wait, for: 6m0s}
  - {move: write, what: edited, order: 27, event: 2}
  - {move: status}
