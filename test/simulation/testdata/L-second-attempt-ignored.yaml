# Under `once`, a create with another payload parks for an operator if the first is undone, whether
# that happened before (orders 1 and 2) or after it arrived (order 3), while a copy stays a repeat.
seed: 1
source: {unique_by: {placed: once, canceled: once}}
destinations:
  - {name: alpha, events: [placed], idempotent: same_response}
moves:
  - {move: answer, what: reject, order: 1, event: 1, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: placed, order: 1, event: 2, ref: 1}
  - {move: write, what: placed, order: 1, event: 3}
  - {move: act, what: retry, order: 1, event: 3, at: alpha}
  - {move: write, what: placed, order: 1, event: 4}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: canceled, order: 2, event: 2}
  - {move: write, what: placed, order: 2, event: 3}
  - {move: act, what: retry, order: 2, event: 3, at: alpha}
  - {move: write, what: canceled, order: 2, event: 4}
  - {move: answer, what: reject, order: 3, event: 1, at: alpha}
  - {move: break, what: "500", order: 3, at: alpha}
  - {move: write, what: placed, order: 3, event: 1}
  - {move: write, what: placed, order: 3, event: 2}
  - {move: repair, at: alpha}
  - {move: wait, for: 1m}
  - {move: act, what: retry, order: 3, event: 2, at: alpha}
