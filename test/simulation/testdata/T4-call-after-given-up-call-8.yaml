# A later event's call parks if it runs after a call of the create that an operator has given up.
seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited], after: alpha}
moves:
  - {move: write, what: placed, order: 17, event: 1, lacks: amount}
  - {move: write, what: edited, order: 17, event: 2}
  - {move: act, what: skip, order: 17, event: 1, at: alpha}
