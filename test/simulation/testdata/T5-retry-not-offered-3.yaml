# Ebb offers to retry an undo that lacked a field of the response, once the file no longer reads
# that field.
seed: 3
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: omit-field, at: alpha}
  - {move: write, what: placed, order: 17, event: 1}
  - {move: act, what: compensate, order: 17, event: 1}
  - {move: edit, what: correct, at: alpha}
  - {move: look, order: 17}
