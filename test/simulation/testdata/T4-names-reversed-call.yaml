# A call does not read the response of an optional call of its event, once an operator has accepted that this one has failed.
seed: 468420207
source: {}
destinations:
  - {name: alpha, events: [placed], on_rejected: ignore, pending: callback}
  - {name: gamma, events: [edited, placed], from: alpha, delay: 1m}
moves:
  - {move: write, what: placed, order: 11, event: 1}
  - {move: reverse, order: 11, event: 1, at: alpha}
  - {move: act, what: accept-conflict, order: 11, event: 1, at: alpha}
  - {move: wait, for: 25h0m0s}
