# Ebb refuses to backfill a label for order.placed, because the order has that call for
# label.requested.
seed: 7
example: correct-address
moves:
  - {move: pause, at: stock}
  - {move: place, order: 9, event: 3}
  - {move: deploy, what: checkout}
  - {move: replay, what: missed, order: 9, at: label}
  - {move: resume, at: stock}
