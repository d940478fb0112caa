# Ebb refuses to undo an edit that has voided the old label, because the order would be left with
# none.
seed: 69
example: change-order
moves:
  - {move: place, order: 12, event: 1}
  - {move: change, what: only-address, order: 12, event: 3}
  - {move: act, what: compensate, order: 12, event: 3}
