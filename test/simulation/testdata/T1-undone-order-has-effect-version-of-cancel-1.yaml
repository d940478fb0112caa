# A cancel undoes a change that has the same version as the cancel.
seed: 1
source: {versioned: true}
destinations:
  - {name: beta, events: [placed, shipped]}
moves:
  - {move: write, what: placed, order: 26, event: 1}
  - {move: write, what: shipped, order: 26, event: 2}
  - {move: write, what: canceled, order: 26, event: 3, version: same}
