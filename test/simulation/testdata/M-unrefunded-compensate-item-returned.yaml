# An order reads Change undone once an operator has dropped a refund by undoing a return that was
# waiting for its turn.
seed: 1
example: checkout
moves:
  - {move: place, order: 1, event: 1}
  - {move: delay, order: 1, event: 2, at: capture}
  - {move: ship, order: 1, event: 2}
  - {move: return, order: 1, event: 3}
  - {move: act, what: compensate, order: 1, event: 3}
  - {move: arrive, order: 1, event: 2, at: capture}
