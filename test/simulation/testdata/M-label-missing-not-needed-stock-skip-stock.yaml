# The recipe's `when: has(from.stock)` is false if the stock was not needed. The label is skipped,
# and its outcome tells the shop to ship.
seed: 1
recipe: correct-address
moves:
  - {move: pause, at: stock}
  - {move: place, order: 1, event: 1}
  - {move: act, what: skip, order: 1, event: 1, at: stock}
  - {move: resume, at: stock}
  - {move: act, what: not-needed, order: 1, event: 1, at: stock}
