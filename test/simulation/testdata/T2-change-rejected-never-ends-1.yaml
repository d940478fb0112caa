# An order whose change was rejected reads Completed again once a later event of the same type has
# completed.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed, shipped]}
moves:
  - {move: answer, what: reject, order: 9, event: 2, at: alpha}
  - {move: write, what: shipped, order: 9, event: 2}
  - {move: write, what: shipped, order: 9, event: 3}
