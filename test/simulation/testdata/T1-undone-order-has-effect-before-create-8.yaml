# An order reads Partly undone if its create is undone while an event from before that create stays
# in effect.
seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
moves:
  - {move: write, what: edited, order: 29, event: 1}
  - {move: write, what: placed, order: 29, event: 3}
  - {move: act, what: compensate, order: 29, event: 3}
