# The first attempt is kept, because its capture came before the cancel. The recipe for another card
# says to ignore the outcomes of earlier attempts, so the shop closes a paid order when the second
# one is undone.
seed: 1
recipe: try-confirm-cancel
moves:
  - {move: delay, order: 1, event: 1, at: capture}
  - {move: place, order: 1, event: 1}
  - {move: place, order: 1, event: 2}
  - {move: act, what: compensate, order: 1, event: 3}
  - {move: arrive, order: 1, event: 1, at: capture}
