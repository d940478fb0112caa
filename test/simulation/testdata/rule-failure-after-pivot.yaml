# Once the pivot has succeeded, a call that times out (order 1) or is rejected (order 2) parks
# instead of undoing the order.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], pivot: "true"}
  - {name: beta, events: [placed], pending: poll, on_timeout: compensate}
moves:
  - {move: answer, what: pend, order: 1, event: 1, at: beta}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: answer, what: pend, order: 2, event: 1, at: beta}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: decide, what: reject, order: 2, event: 1, at: beta}
  - {move: wait, for: 35m}
