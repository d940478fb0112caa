# An order still gets its payment and its label after an operator records its stock as no longer
# needed.
seed: 1
example: correct-address
moves:
  - {move: pause, at: stock}
  - {move: place, order: 1, event: 1}
  - {move: act, what: skip, order: 1, event: 1, at: stock}
  - {move: resume, at: stock}
  - {move: act, what: not-needed, order: 1, event: 1, at: stock}
