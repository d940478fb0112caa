# A cancel does not drop an owed call that reads the response of a call without an undo: it parks, and an operator can send it.
seed: 1
source: {unique_by: {edited: $.ref, returned: once, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed], undo: none}
  - {name: beta, events: [returned], from: alpha, on_rejected: park, undo: none}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: pause, at: beta}
  - {move: write, what: returned, order: 1, event: 2}
  - {move: write, what: canceled, order: 1, event: 3}
  - {move: resume, at: beta}
  - {move: look, order: 1}
  - {move: act, what: retry, order: 1, event: 2, at: beta}
