# Undoing an edit decides nothing about the create's pivot, so a later cancel still needs an
# operator.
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
