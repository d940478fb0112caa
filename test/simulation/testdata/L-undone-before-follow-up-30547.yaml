# If an operator's cancel ends the order, a call of the service's later cancel is undone before the
# edit whose response it has read.
seed: 30547
source: {}
destinations:
  - {name: alpha, events: [placed], pivot: "true", pending: callback}
  - {name: beta, events: [edited]}
  - {name: delta, events: [canceled], from: beta, if_from: true}
moves:
  - {move: write, what: placed, order: 28, event: 6}
  - {move: write, what: edited, order: 28, event: 7}
  - {move: act, what: cancel, order: 28, event: 6}
  - {move: write, what: canceled, order: 28, event: 9}
  - {move: reverse, order: 28, event: 6, at: alpha}
  - {move: act, what: accept-conflict, order: 28, event: 6, at: alpha}
