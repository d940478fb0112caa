# A retry that succeeds ends a debt, and its reversal opens no new one until the failure is accepted.
seed: 460739140
source: {}
destinations:
  - {name: alpha, events: [placed, edited], on_rejected: park, pending: callback}
moves:
  - {move: answer, what: reject, order: 30, event: 2, at: alpha}
  - {move: write, what: edited, order: 30, event: 2}
  - {move: act, what: retry, order: 30, event: 2, at: alpha}
  - {move: reverse, order: 30, event: 2, at: alpha}
  - {move: act, what: compensate, order: 30, event: 2}
