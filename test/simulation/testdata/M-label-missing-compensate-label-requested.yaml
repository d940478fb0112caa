# An order reads Change undone once an operator has voided its only label by undoing the event that
# bought it.
seed: 1
example: correct-address
moves:
  - {move: place, order: 8, event: 1}
  - {move: act, what: compensate, order: 8, event: 2}
