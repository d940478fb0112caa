# An order reads Completed if its first attempt is paid for and kept, although an operator has
# undone the second attempt.
seed: 1
example: try-confirm-cancel
moves:
  - {move: delay, order: 1, event: 1, at: capture}
  - {move: place, order: 1, event: 1}
  - {move: place, order: 1, event: 2}
  - {move: act, what: compensate, order: 1, event: 3}
  - {move: arrive, order: 1, event: 1, at: capture}
