# A rollback is applied in part. The void of the old label stays active, and an edit no longer buys
# a new one.
seed: 17
recipe: change-order
moves:
  - {move: deploy, what: checkout}
  - {move: place, order: 10, event: 2}
  - {move: change, what: only-address, order: 10, event: 4}
