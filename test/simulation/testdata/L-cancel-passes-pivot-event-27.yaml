# A pivot event protects its order from a cancel even if it has the same version as the create.
seed: 27
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: delta, events: [shipped], pivot: event}
moves:
  - {move: write, what: placed, order: 22, event: 1}
  - {move: write, what: shipped, order: 22, event: 2, version: same}
  - {move: write, what: canceled, order: 22, event: 3}
