# An operator refunds a shipped order by undoing only its shipment, and the order still reads
# Completed.
seed: 5
recipe: checkout
moves:
  - {move: place, order: 10, event: 1}
  - {move: ship, order: 10, event: 2}
  - {move: act, what: compensate, order: 10, event: 2}
