# If a call that was skipped in doubt may be in effect, the owed call that an undo of the order drops parks, and an operator can send it.
seed: 1990056536
source: {}
destinations:
  - {name: beta, events: [shipped], on_rejected: park, undo: none, pending: hint}
  - {name: gamma, events: [placed]}
moves:
  - {move: answer, what: "500", order: 27, event: 1, at: gamma}
  - {move: write, what: placed, order: 27, event: 1}
  - {move: answer, what: pend, order: 27, event: 2, at: beta}
  - {move: write, what: shipped, order: 27, event: 2}
  - {move: write, what: shipped, order: 27, event: 3}
  - {move: act, what: skip, order: 27, event: 1, at: gamma}
  - {move: act, what: compensate, order: 27, event: 1}
  - {move: calm}
  - {move: act, what: retry, order: 27, event: 3, at: beta}
