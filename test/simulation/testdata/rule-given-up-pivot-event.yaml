# A pivot event parks after a cancel. Once it is given up, it protects no later event.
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
