# The edit is undone in order 1, and the API reverses it in order 2. Each shipment names the record of its create.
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
