# An order reads Change undone if one of its events has overtaken its create, and was undone with
# the previous one.
seed: 1
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped]}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: write, what: shipped, order: 1, event: 3}
  - {move: write, what: placed, order: 1, event: 4, version: lower}
