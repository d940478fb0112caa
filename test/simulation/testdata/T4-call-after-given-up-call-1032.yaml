# A call that has parked behind a given-up call runs once an operator records that call for an extra
# create.
seed: 1032
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], after: alpha}
moves:
  - {move: break, what: "500", at: alpha}
  - {move: write, what: placed, order: 9, event: 1}
  - {move: write, what: placed, order: 9, event: 3}
  - {move: write, what: shipped, order: 9, event: 4}
  - {move: act, what: skip, order: 9, event: 1, at: alpha}
  - {move: act, what: manual, order: 9, event: 3, at: alpha}
