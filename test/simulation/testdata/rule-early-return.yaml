# A return that is written before its shipment parks, and the shipment runs once an operator skips
# the return.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], from: alpha, on_rejected: park}
  - {name: gamma, events: [returned], from: beta, on_rejected: park}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: returned, order: 1, event: 2}
  - {move: write, what: shipped, order: 1, event: 3}
  - {move: act, what: skip, order: 1, event: 2, at: gamma}
