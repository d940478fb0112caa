# A call parks instead of reading the response of a call whose undo was skipped while in doubt.
seed: 203
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [edited, returned], from: beta}
moves:
  - {move: answer, what: lose-response, order: 8, event: 2, at: beta, undo: true}
  - {move: answer, what: reject, order: 8, event: 2, at: gamma}
  - {move: write, what: edited, order: 8, event: 2}
  - {move: act, what: skip, order: 8, event: 2, at: beta, undo: true}
  - {move: write, what: returned, order: 8, event: 3}
