# An order reads Change undone once an operator has refunded it by undoing only its shipment.
seed: 5
example: checkout
moves:
  - {move: place, order: 10, event: 1}
  - {move: ship, order: 10, event: 2}
  - {move: act, what: compensate, order: 10, event: 2}
