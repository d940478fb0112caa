# A reopened event whose other call has been undone is undone again once an operator skips its owed call.
seed: 1579681225
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [canceled, edited], on_rejected: ignore}
  - {name: delta, events: [edited], on_rejected: park, delay: 25h, undo: none}
moves:
  - {move: write, what: edited, order: 15, event: 2}
  - {move: write, what: canceled, order: 15, event: 3}
  - {move: act, what: skip, order: 15, event: 2, at: delta}
