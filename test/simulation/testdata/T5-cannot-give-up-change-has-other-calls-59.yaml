# Ebb offers to skip the rejected call of a change alone, although another call of that change has
# succeeded.
seed: 59
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], on_rejected: park}
  - {name: gamma, events: [shipped], on_rejected: park}
moves:
  - {move: answer, what: reject, order: 19, event: 3, at: gamma}
  - {move: write, what: shipped, order: 19, event: 3}
  - {move: look, order: 19}
