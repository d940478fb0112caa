# An order reads Partly completed once an operator skips a required call that Ebb is still retrying.
seed: 1
source: {}
destinations:
  - {name: beta, events: [placed]}
moves:
  - {move: break, what: "429", at: beta}
  - {move: write, what: placed, order: 24, event: 1}
  - {move: act, what: skip, order: 24, event: 1, at: beta}
