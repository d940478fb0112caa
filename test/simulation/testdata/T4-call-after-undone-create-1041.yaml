# An event that may leave a debt parks all of its calls after a rejected create, including a notice.
seed: 1041
source: {}
destinations:
  - {name: beta, events: [placed]}
  - {name: gamma, events: [edited], on_rejected: ignore, undo: none}
  - {name: delta, events: [edited], from: gamma, on_rejected: park}
moves:
  - {move: answer, what: reject, order: 6, event: 1, at: beta}
  - {move: write, what: placed, order: 6, event: 1}
  - {move: write, what: edited, order: 6, event: 4}
