# An owed call that is pending under `abort: undo_later` is followed past a cancel, so its failure parks it if an earlier effect remains.
seed: 1
source: {unique_by: {edited: $.ref, returned: once, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped]}
  - {name: gamma, events: [returned], after: beta, on_rejected: park, undo: none, pending: poll, abort: undo_later}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: shipped, order: 1, event: 2}
  - {move: write, what: shipped, order: 1, event: 3}
  - {move: write, what: shipped, order: 1, event: 4}
  - {move: write, what: shipped, order: 1, event: 5}
  - {move: write, what: shipped, order: 1, event: 6}
  - {move: write, what: shipped, order: 1, event: 7}
  - {move: answer, what: pend, order: 1, event: 8, at: gamma}
  - {move: write, what: returned, order: 1, event: 8}
  - {move: answer, what: reject, order: 1, event: 2, at: beta, undo: true}
  - {move: write, what: canceled, order: 1, event: 9}
  - {move: act, what: skip, order: 1, event: 2, at: beta, undo: true}
  - {move: look, order: 1}
  - {move: decide, what: reject, order: 1, event: 8, at: gamma}
  - {move: wait, for: 2m}
  - {move: look, order: 1}
  - {move: act, what: retry, order: 1, event: 8, at: gamma}
