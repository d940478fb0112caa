# `ebb status` names a destination whose response lacked a field for the undo, even if an earlier
# undo has succeeded there.
seed: 2
source: {}
destinations:
  - {name: gamma, events: [edited, placed]}
moves:
  - {move: write, what: placed, order: 7, event: 1}
  - {move: write, what: canceled, order: 7, event: 5}
  - {move: answer, what: omit-field, order: 7, event: 6, at: gamma}
  - {move: write, what: placed, order: 7, event: 6}
  - {move: status}
