# An ordinary event that follows a cancel causes no call.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed, shipped]}
moves:
  - {move: write, what: placed, order: 19, event: 1}
  - {move: write, what: canceled, order: 19, event: 3}
  - {move: write, what: shipped, order: 19, event: 7}
