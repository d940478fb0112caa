# A cancel undoes a create that has the same version as the cancel.
seed: 13
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 14, event: 1}
  - {move: write, what: canceled, order: 14, event: 3, version: same}
  - {move: calm}
