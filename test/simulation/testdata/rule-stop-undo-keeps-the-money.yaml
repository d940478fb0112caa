# Stopping at a rejected undo gives up the undo that waits for it and no other, and later attempts
# make no call until an operator sends one.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed], from: alpha}
  - {name: gamma, events: [placed]}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: answer, what: reject, order: 1, event: 1, at: beta, undo: true}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: write, what: placed, order: 1, event: 3}
  - {move: look, order: 1}
  - {move: act, what: stop-undo, order: 1, event: 1, at: beta, undo: true}
  - {move: look, order: 1}
  - {move: act, what: compensate, order: 1, event: 3}
  - {move: write, what: placed, order: 1, event: 4}
  - {move: act, what: retry, order: 1, event: 4}
