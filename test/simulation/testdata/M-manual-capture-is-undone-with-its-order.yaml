# The operator undoes a shipped order, and then records a manual capture while the undo waits for that call.
# Ebb refunds it with the rest of the order, which stays written off.
seed: 4011468150
recipe: checkout
moves:
  - {move: place, order: 1, event: 1}
  - {move: answer, what: reject, order: 1, event: 2, at: capture}
  - {move: ship, order: 1, event: 2}
  - {move: act, what: compensate, order: 1, event: 1}
  - {move: act, what: manual, order: 1, event: 2, at: capture}
