# A redo captures a parcel's price twice, which is a limit that docs/guides/replay.md states for a
# file with `undo: none`.
seed: 1
recipe: partial-shipments
moves:
  - {move: place, order: 1, event: 1}
  - {move: ship, what: parcel, order: 1, event: 2}
  - {move: edit, at: capture}
  - {move: replay, what: redo, order: 1, at: capture}
