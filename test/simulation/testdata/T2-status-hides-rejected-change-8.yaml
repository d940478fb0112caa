# An order reads Change undone after a rejected change, even if that change has the same version as
# the create.
seed: 8
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
moves:
  - {move: write, what: placed, order: 15, event: 1}
  - {move: break, what: reject, at: beta}
  - {move: write, what: edited, order: 15, event: 2, version: same}
