# An order whose undos wait for a webhook that no poll can explain needs action, instead of staying in progress.
seed: 1951899136
example: checkout
moves:
  - {move: place, order: 2, event: 1}
  - {move: answer, what: new-word, order: 2, event: 2, at: capture}
  - {move: ship, order: 2, event: 2}
  - {move: callback, order: 2, event: 1, at: authorize}
  - {move: act, what: compensate, order: 2, event: 1}
  - {move: act, what: skip, order: 2, event: 2, at: capture}
