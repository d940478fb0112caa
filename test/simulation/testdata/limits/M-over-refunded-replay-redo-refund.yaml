# A redo refunds a return twice, which is a limit that docs/guides/replay.md states for a file with
# `undo: none`.
seed: 24
recipe: checkout
moves:
  - {move: place, order: 11, event: 1}
  - {move: ship, order: 11, event: 3}
  - {move: return, order: 11, event: 5}
  - {move: edit, at: refund}
  - {move: replay, what: redo, order: 11, at: refund}
