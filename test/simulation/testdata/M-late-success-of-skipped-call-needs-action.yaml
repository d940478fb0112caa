# The late success of a skipped authorization is a conflict, which stays open if an operator only records the call as made.
seed: 2790536785
example: checkout
moves:
  - {move: place, what: 3ds, order: 2, event: 2}
  - {move: act, what: skip, order: 2, event: 2, at: authorize}
  - {move: authenticate, order: 2}
  - {move: act, what: happened, order: 2, event: 2, at: authorize}
  - {move: act, what: dismiss-conflict, order: 2, event: 2, at: authorize}
