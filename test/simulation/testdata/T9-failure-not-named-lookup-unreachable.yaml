# `ebb status` names the error of the lookup if a destination becomes unreachable after a call has
# lost its response.
seed: 1507922306
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [edited], delay: $.sendAt, lookup: true, handler: true}
moves:
  - {move: answer, what: lose-response, order: 11, event: 2, at: gamma}
  - {move: write, what: edited, order: 11, event: 2, send_at: soon}
  - {move: wait, for: 6m0s}
  - {move: break, what: unreachable, order: 11, at: gamma}
  - {move: wait, for: 10m0s}
  - {move: wait, for: 10m0s}
  - {move: status}
