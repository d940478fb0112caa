# Ebb accepts the cancel that it offers for an order with two unfinished creates, and undoes both.
seed: 50
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: "429", at: alpha}
  - {move: write, what: placed, order: 21, event: 1}
  - {move: write, what: placed, order: 21, event: 2}
  - {move: act, what: cancel, order: 21, event: 1}
