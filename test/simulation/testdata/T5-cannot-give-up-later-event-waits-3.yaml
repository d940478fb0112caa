# Ebb offers to skip a rejected call although a later event waits for it.
seed: 3
source: {}
destinations:
  - {name: beta, events: [shipped, placed], on_rejected: park}
moves:
  - {move: break, what: reject, at: beta}
  - {move: write, what: placed, order: 27, event: 5}
  - {move: write, what: shipped, order: 27, event: 9}
  - {move: look, order: 27}
