# A rollback is applied in part. The shop still ships in parcels, and the first one captures the
# whole total.
seed: 28
recipe: partial-shipments
moves:
  - {move: place, order: 10, event: 1}
  - {move: deploy, what: checkout}
  - {move: ship, what: parcel, order: 10, event: 2}
  - {move: cancel, order: 10, event: 4}
