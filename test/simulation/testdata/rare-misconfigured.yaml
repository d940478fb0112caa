# A call that keeps getting a 403 parks as misconfigured if another order's call succeeds.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: "403", order: 1, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: wait, for: 10m}
