# Ebb refuses to record a skipped payment as no longer needed while the customer can still complete
# it.
seed: 601074
example: checkout
moves:
  - {move: place, what: 3ds, order: 9, event: 5}
  - {move: act, what: skip, order: 9, event: 5, at: authorize}
  - {move: act, what: not-needed, order: 9, event: 5, at: authorize}
