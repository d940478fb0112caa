# An operator undoes a return that waits for its turn. Its refund is dropped, and the order reads
# Completed.
seed: 1
recipe: checkout
moves:
  - {move: place, order: 1, event: 1}
  - {move: delay, order: 1, event: 2, at: capture}
  - {move: ship, order: 1, event: 2}
  - {move: return, order: 1, event: 3}
  - {move: act, what: compensate, order: 1, event: 3}
  - {move: arrive, order: 1, event: 2, at: capture}
