# The owed call that a cancel has dropped parks, and an operator can send it after giving up an undo.
seed: 3644600976
source: {unique_by: {edited: $.ref, returned: once, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], after: alpha}
  - {name: gamma, events: [shipped], after: beta, on_rejected: park, undo: none}
moves:
  - {move: answer, what: reject, order: 30, event: 6, at: alpha, undo: true}
  - {move: write, what: placed, order: 30, event: 6}
  - {move: write, what: shipped, order: 30, event: 7, lacks: ref}
  - {move: write, what: canceled, order: 30, event: 8}
  - {move: act, what: skip, order: 30, event: 6, at: alpha, undo: true}
  - {move: act, what: manual, order: 30, event: 7, at: beta}
  - {move: act, what: retry, order: 30, event: 7, at: gamma}
