# The pivot has succeeded, so nothing is undone. The other call times out in order 1, and is rejected in order 2.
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
