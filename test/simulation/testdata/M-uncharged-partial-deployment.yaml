# Ebb refuses the source file, but moves the capture to order.placed. An order that was placed
# earlier ships without a capture.
seed: 10
recipe: change-order
moves:
  - {move: place, order: 9, event: 1}
  - {move: deploy, what: try-confirm-cancel}
  - {move: ship, order: 9, event: 3}
