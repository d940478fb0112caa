# Ebb refuses to move the capture to order.placed, so an order that was placed earlier is still
# charged when it ships.
seed: 44
example: checkout
moves:
  - {move: place, order: 10, event: 1}
  - {move: deploy, what: try-confirm-cancel}
  - {move: ship, order: 10, event: 2}
