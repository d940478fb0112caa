# An operator undoes an edit that was written during a redo, and the next edit voids the label that
# the redo has bought.
seed: 1
example: change-order
moves:
  - {move: place, order: 1, event: 1}
  - {move: pause, at: label}
  - {move: edit, at: label}
  - {move: replay, what: redo, order: 1, at: label}
  - {move: change, what: only-address, order: 1, event: 2}
  - {move: resume, at: label}
  - {move: act, what: compensate, order: 1, event: 2}
  - {move: wait, for: 10m}
  - {move: change, what: only-address, order: 1, event: 3}
