# A cancel does not wait for a pivot that sleeps (order 1), or for one that waits for a sleeping
# step (order 2).
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], delay: $.sendAt}
  - {name: beta, events: [shipped], pivot: "true", delay: $.sendAt}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: shipped, order: 1, event: 2, send_at: late}
  - {move: write, what: canceled, order: 1, event: 3}
  - {move: write, what: placed, order: 2, event: 1, send_at: late}
  - {move: write, what: shipped, order: 2, event: 2}
  - {move: write, what: canceled, order: 2, event: 3}
