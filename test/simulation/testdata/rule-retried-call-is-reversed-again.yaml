# Accepting the failure of a reversed call does not cover its retry, so a later event can read the
# new response, and a second reversal needs action again.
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
