# Ebb refuses to redo a refund, because it has no undo and would be made twice.
seed: 24
example: checkout
moves:
  - {move: place, order: 11, event: 1}
  - {move: ship, order: 11, event: 3}
  - {move: return, order: 11, event: 5}
  - {move: edit, at: refund}
  - {move: replay, what: redo, order: 11, at: refund}
