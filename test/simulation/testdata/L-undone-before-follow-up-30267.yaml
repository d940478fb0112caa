# If an operator has replaced a reversed call, the undo of the replacement does not wait for an
# event that read the first response.
seed: 30267
source: {}
destinations:
  - {name: alpha, events: [placed], pending: callback}
  - {name: delta, events: [returned], from: alpha}
moves:
  - {move: write, what: placed, order: 28, event: 1}
  - {move: write, what: returned, order: 28, event: 2}
  - {move: reverse, order: 28, event: 1, at: alpha}
  - {move: act, what: accept-conflict, order: 28, event: 1, at: alpha}
  - {move: act, what: manual, order: 28, event: 1, at: alpha}
  - {move: act, what: compensate, order: 28, event: 1}
