# An authorization that a webhook has reported as failed is not captured, and the shipment waits for the answer.
seed: 1
example: change-order
moves:
  - {move: place, order: 1, event: 1}
  - {move: reverse, order: 1, event: 1, at: authorize}
  - {move: ship, order: 1, event: 2}
