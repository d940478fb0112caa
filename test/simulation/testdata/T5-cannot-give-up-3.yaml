# Ebb offers to skip the rejected call of a create under `on_rejected: park`.
seed: 3
source: {}
destinations:
  - {name: delta, events: [placed], on_rejected: park}
moves:
  - {move: answer, what: reject, order: 6, event: 1, at: delta}
  - {move: write, what: placed, order: 6, event: 1}
  - {move: look, order: 6}
