# The advice for a notice that cannot be rendered does not include undoing its event.
seed: 3
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: kappa, events: [shipped], on_rejected: ignore, undo: none}
moves:
  - {move: write, what: shipped, order: 1, event: 3, lacks: amount}
  - {move: look, order: 1}
