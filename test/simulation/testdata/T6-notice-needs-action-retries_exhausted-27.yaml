# A notice that runs out of retries lets its event complete without an operator.
seed: 27
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [canceled, shipped], on_rejected: ignore, undo: none}
moves:
  - {move: break, what: unreachable, order: 26, at: gamma}
  - {move: write, what: shipped, order: 26, event: 2}
  - {move: wait, for: 25h0m0s}
