# A call that was skipped for a false has(from.alpha) stays skipped when an operator later sends an
# extra create to alpha.
seed: 3048
source: {}
destinations:
  - {name: alpha, events: [placed], unwanted: skip}
  - {name: gamma, events: [edited], from: alpha, if_from: true}
  - {name: delta, events: [edited], on_rejected: ignore}
moves:
  - {move: break, what: unreachable, at: delta}
  - {move: write, what: placed, order: 23, event: 1, unwanted: alpha}
  - {move: write, what: placed, order: 23, event: 2}
  - {move: write, what: edited, order: 23, event: 3}
  - {move: act, what: retry, order: 23, event: 2}
  - {move: act, what: manual, order: 23, event: 3, at: delta}
