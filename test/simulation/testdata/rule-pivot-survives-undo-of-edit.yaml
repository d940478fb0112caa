# An operator undoes the edit. That decides nothing about the pivot, so the cancel still asks.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], pivot: "true"}
  - {name: beta, events: [edited]}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: edited, order: 1, event: 2}
  - {move: act, what: compensate, order: 1, event: 2}
  - {move: write, what: canceled, order: 1, event: 3}
