# Ebb refuses to redo the capture of a parcel, because it has no undo and would be made twice.
seed: 1
example: partial-shipments
moves:
  - {move: place, order: 1, event: 1}
  - {move: ship, what: parcel, order: 1, event: 2}
  - {move: edit, at: capture}
  - {move: replay, what: redo, order: 1, at: capture}
