# A charge is reversed, and an operator accepts that and retries it. A refund names the new charge,
# which is reversed only afterward. The accepted failure was that of the first charge.
seed: 2957218557
source: {}
destinations:
  - {name: alpha, events: [placed], pending: callback}
  - {name: beta, events: [returned], from: alpha}
moves:
  - {move: write, what: placed, order: 27, event: 1}
  - {move: reverse, order: 27, event: 1, at: alpha}
  - {move: act, what: accept-conflict, order: 27, event: 1, at: alpha}
  - {move: write, what: returned, order: 27, event: 3}
  - {move: act, what: retry, order: 27, event: 1, at: alpha}
  - {move: reverse, order: 27, event: 1, at: alpha}
