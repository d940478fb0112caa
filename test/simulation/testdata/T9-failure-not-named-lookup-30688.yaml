# `ebb status` names the error of a failing lookup that follows a response which matched no rule.
seed: 30688
source: {}
destinations:
  - {name: alpha, events: [placed], lookup: true}
moves:
  - {move: answer, what: new-word, order: 10, event: 1, at: alpha}
  - {move: write, what: placed, order: 10, event: 1}
  - {move: break, what: disconnect, at: alpha}
  - {move: wait, for: 2h0m0s}
  - {move: wait, for: 6m0s}
  - {move: status}
