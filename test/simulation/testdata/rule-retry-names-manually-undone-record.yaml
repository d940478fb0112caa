# The retry of a call in doubt is the same request, even if an operator has manually undone the
# record that it names.
seed: 701004
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [canceled], from: alpha, idempotent: "true"}
moves:
  - {move: answer, what: omit-field, order: 21, event: 1, at: alpha}
  - {move: write, what: placed, order: 21, event: 1}
  - {move: break, what: "500", at: beta}
  - {move: write, what: canceled, order: 21, event: 3}
  - {move: act, what: skip, order: 21, event: 1, at: alpha, undo: true}
  - {move: act, what: manual, order: 21, event: 1, at: alpha, undo: true}
  - {move: repair, at: beta}
  - {move: wait, for: 35m0s}
