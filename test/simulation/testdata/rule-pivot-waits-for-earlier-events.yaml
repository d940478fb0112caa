# A pivot that names no other destination still waits for an earlier event's call (order 1) or undo
# (order 2).
seed: 1
source: {unique_by: {shipped: once}}
destinations:
  - {name: alpha, events: [placed], pending: poll}
  - {name: beta, events: [edited], pending: poll}
  - {name: gamma, events: [shipped], pivot: "true"}
moves:
  - {move: answer, what: pend, order: 1, event: 1, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: shipped, order: 1, event: 2}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: edited, order: 2, event: 2}
  - {move: answer, what: pend, order: 2, event: 2, at: beta, undo: true}
  - {move: act, what: compensate, order: 2, event: 2}
  - {move: write, what: shipped, order: 2, event: 3}
