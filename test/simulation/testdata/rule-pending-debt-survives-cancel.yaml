# A cancel waits for an owed call that is pending, even under `abort: undo_later`, before it undoes the call that it runs after.
seed: 1
source: {unique_by: {edited: $.ref, returned: once, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [returned], after: alpha, on_rejected: park, undo: none, pending: poll, abort: undo_later}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: answer, what: pend, order: 1, event: 2, at: beta}
  - {move: write, what: returned, order: 1, event: 2}
  - {move: write, what: canceled, order: 1, event: 3}
  - {move: look, order: 1}
  - {move: decide, what: reject, order: 1, event: 2, at: beta}
  - {move: wait, for: 2m}
