# The capture moves to order.placed while an order is open. That order ships without a capture, and
# reads Completed.
seed: 44
recipe: checkout
moves:
  - {move: place, order: 10, event: 1}
  - {move: deploy, what: try-confirm-cancel}
  - {move: ship, order: 10, event: 2}
