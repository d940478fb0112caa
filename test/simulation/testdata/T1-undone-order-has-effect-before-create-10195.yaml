# A canceled order reads Partly undone once an operator records the call of an extra create with a
# lower version.
seed: 10195
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 20, event: 1}
  - {move: write, what: placed, order: 20, event: 2, version: lower}
  - {move: act, what: cancel, order: 20, event: 1}
  - {move: act, what: manual, order: 20, event: 2, at: alpha}
