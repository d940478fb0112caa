# A cancel undoes the whole lifecycle, including an independent event with a higher version than its
# own.
seed: 36
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped]}
moves:
  - {move: write, what: placed, order: 23, event: 1}
  - {move: write, what: shipped, order: 23, event: 2}
  - {move: write, what: canceled, order: 23, event: 3, version: lower}
