# `ebb status` names the broken connection of a Go handler's lookup that keeps failing after an
# operator's retry.
seed: 1016
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [returned], lookup: true, handler: true}
moves:
  - {move: break, what: disconnect, at: gamma}
  - {move: write, what: returned, order: 14, event: 4}
  - {move: wait, for: 25h0m0s}
  - {move: act, what: retry, order: 14, event: 4, at: gamma}
  - {move: wait, for: 35m0s}
  - {move: status}
