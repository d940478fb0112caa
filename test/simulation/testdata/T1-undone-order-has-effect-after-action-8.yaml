# An undone order reads Partly undone once an operator records the call of a pivot event that has
# arrived late.
seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited], pivot: event}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: act, what: cancel, order: 1, event: 1}
  - {move: write, what: edited, order: 1, event: 2}
  - {move: act, what: manual, order: 1, event: 2, at: beta}
