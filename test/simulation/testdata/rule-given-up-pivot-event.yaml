# A pivot event that has parked after a cancel protects no later event once it is given up.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], pivot: event}
  - {name: gamma, events: [returned]}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: write, what: shipped, order: 1, event: 3}
  - {move: write, what: returned, order: 1, event: 4}
  - {move: act, what: skip, order: 1, event: 3, at: beta}
