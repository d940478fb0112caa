# An operator gives up on a payment that awaits the customer, and records it as no longer needed. The
# order reads Completed, although that payment can still succeed.
seed: 601074
recipe: checkout
moves:
  - {move: place, what: 3ds, order: 9, event: 5}
  - {move: act, what: skip, order: 9, event: 5, at: authorize}
  - {move: act, what: not-needed, order: 9, event: 5, at: authorize}
