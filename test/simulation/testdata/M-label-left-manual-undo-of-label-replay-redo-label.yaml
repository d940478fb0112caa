# An edit that is written during a redo needs action, because it names the old label.
seed: 4161612043
example: change-order
moves:
  - {move: answer, what: reject, order: 11, event: 1, at: label, undo: true}
  - {move: place, order: 11, event: 1}
  - {move: edit, at: label}
  - {move: replay, what: redo, order: 11, at: label}
  - {move: change, order: 11, event: 3}
  - {move: act, what: manual, order: 11, event: 1, at: label, undo: true}
