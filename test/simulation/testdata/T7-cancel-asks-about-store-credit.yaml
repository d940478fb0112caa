# A careful order needs action if it is canceled after an owed call that may have paid back a part of it.
seed: 2516870876
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], after: alpha, on_rejected: park, undo: none}
moves:
  - {move: write, what: placed, order: 18, event: 1}
  - {move: write, what: shipped, order: 18, event: 3}
  - {move: write, what: canceled, order: 18, event: 4}
