# An event that may leave a debt parks after a cancel.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], on_rejected: park}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: write, what: shipped, order: 1, event: 3}
