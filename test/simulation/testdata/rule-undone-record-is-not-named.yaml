# A shipment names the record of its create if the edit in between was undone (order 1) or reversed
# (order 2).
seed: 1
source: {unique_by: {shipped: once}}
destinations:
  - {name: alpha, events: [placed, edited], on_rejected: ignore, pending: callback}
  - {name: beta, events: [shipped], from: alpha}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: edited, order: 1, event: 2}
  - {move: act, what: compensate, order: 1, event: 2}
  - {move: write, what: shipped, order: 1, event: 3}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: edited, order: 2, event: 2}
  - {move: reverse, order: 2, event: 2, at: alpha}
  - {move: act, what: accept-conflict, order: 2, event: 2, at: alpha}
  - {move: write, what: shipped, order: 2, event: 3}
