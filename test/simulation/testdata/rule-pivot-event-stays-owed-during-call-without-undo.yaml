# If an operator undoes an order while a pivot event's call with `undo: none` is in doubt, that call
# is still retried, and the pivot parks.
seed: 1486800233
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [shipped], pivot: event, delay: 25h}
  - {name: delta, events: [shipped], from: beta, idempotent: "true", undo: none}
moves:
  - {move: break, what: "500", at: delta}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: edited, order: 2, event: 2}
  - {move: write, what: shipped, order: 2, event: 3}
  - {move: act, what: compensate, order: 2, event: 1}
