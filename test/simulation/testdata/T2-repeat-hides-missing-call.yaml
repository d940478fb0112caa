# Under `once`, an edit that may be new parks for an operator, whether it belongs to a second
# attempt (orders 1 and 2) or follows a rejected edit (order 3).
seed: 1
source: {unique_by: {edited: once, placed: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
moves:
  - {move: answer, what: reject, order: 1, event: 1, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: edited, order: 1, event: 2}
  - {move: write, what: placed, order: 1, event: 3}
  - {move: write, what: edited, order: 1, event: 4}
  - {move: act, what: retry, order: 1, event: 4, at: beta}
  - {move: write, what: edited, order: 1, event: 5}
  - {move: answer, what: reject, order: 2, event: 1, at: alpha}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: edited, order: 2, event: 2}
  - {move: stall, at: alpha}
  - {move: write, what: placed, order: 2, event: 3}
  - {move: write, what: edited, order: 2, event: 4}
  - {move: catchup, at: alpha}
  - {move: act, what: skip, order: 2, event: 4, at: beta}
  - {move: write, what: placed, order: 3, event: 1}
  - {move: answer, what: reject, order: 3, event: 2, at: beta}
  - {move: write, what: edited, order: 3, event: 2}
  - {move: write, what: edited, order: 3, event: 3}
  - {move: act, what: retry, order: 3, event: 3, at: beta}
