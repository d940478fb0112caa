# A call that fails after its success needs action, and an operator can accept the failure (order 1)
# or dismiss it (order 2).
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], pending: callback}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: reverse, order: 1, event: 1, at: alpha}
  - {move: act, what: accept-conflict, order: 1, event: 1, at: alpha}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: reverse, order: 2, event: 1, at: alpha}
  - {move: act, what: dismiss-conflict, order: 2, event: 1, at: alpha}
