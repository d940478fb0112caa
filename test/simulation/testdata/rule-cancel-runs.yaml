# A cancel runs its own calls, and a notice that follows it is still sent.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [canceled]}
  - {name: gamma, events: [edited], on_rejected: ignore, undo: none}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: write, what: edited, order: 1, event: 3}
