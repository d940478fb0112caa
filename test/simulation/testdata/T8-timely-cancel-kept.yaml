# If Ebb reads a cancel only after a delayed pivot has run, an operator decides if it was written in
# time (orders 1 and 2), and the order is kept otherwise (order 3).
seed: 1
source: {keep_after_pivot: true}
destinations:
  - {name: alpha, events: [placed], delay: $.sendAt}
  - {name: beta, events: [shipped], pivot: "true", delay: $.sendAt}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: shipped, order: 1, event: 2, send_at: soon}
  - {move: write, what: placed, order: 2, event: 1, send_at: soon}
  - {move: write, what: shipped, order: 2, event: 2}
  - {move: write, what: placed, order: 3, event: 1}
  - {move: write, what: shipped, order: 3, event: 2, send_at: soon}
  - {move: stall}
  - {move: stall, at: alpha}
  - {move: stall, at: beta}
  - {move: write, what: canceled, order: 1, event: 3}
  - {move: write, what: canceled, order: 2, event: 3}
  - {move: wait, for: 6m}
  - {move: write, what: canceled, order: 3, event: 3}
  - {move: catchup}
  - {move: catchup, at: alpha}
  - {move: catchup, at: beta}
  - {move: calm}
  - {move: act, what: compensate, order: 1, event: 1}
  - {move: act, what: keep, order: 2, event: 1}
