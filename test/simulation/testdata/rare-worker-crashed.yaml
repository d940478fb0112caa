# A call that kills its worker again and again parks, although it is idempotent.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], idempotent: "true"}
moves:
  - {move: crash, order: 1, event: 1, at: alpha}
  - {move: crash, order: 1, event: 1, at: alpha}
  - {move: crash, order: 1, event: 1, at: alpha}
  - {move: crash, order: 1, event: 1, at: alpha}
  - {move: crash, order: 1, event: 1, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
  - {move: wait, for: 1m}
