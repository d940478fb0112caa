# A create that has overtaken the cancel begins a lifecycle once an operator sends it.
seed: 1
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped]}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: placed, order: 1, event: 2}
  - {move: write, what: canceled, order: 1, event: 3, version: lower}
  - {move: act, what: retry, order: 1, event: 2}
  - {move: write, what: shipped, order: 1, event: 4}
  - {move: write, what: canceled, order: 1, event: 5}
