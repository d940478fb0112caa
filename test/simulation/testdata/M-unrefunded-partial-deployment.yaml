# A rollback that lacks the files of the releases is held back as a whole, so a parcel still
# captures only its own price, and the rest is released.
seed: 28
example: partial-shipments
moves:
  - {move: place, order: 10, event: 1}
  - {move: deploy, what: checkout}
  - {move: ship, what: parcel, order: 10, event: 2}
  - {move: cancel, order: 10, event: 4}
