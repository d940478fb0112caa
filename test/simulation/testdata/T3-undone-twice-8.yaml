# An undo that is not idempotent parks after its worker crashes, instead of being sent twice.
seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed], undo: by_key, unsafe_undo: true}
moves:
  - {move: crash, order: 12, event: 1, at: alpha, undo: true}
  - {move: write, what: placed, order: 12, event: 1}
  - {move: write, what: canceled, order: 12, event: 3}
  - {move: wait, for: 35m0s}
  - {move: wait, for: 10m0s}
