# The new conditions of a rollback move a waiting order to the first provider, and the second one skips it.
seed: 1
example: checkout
moves:
  - {move: providers, what: by-currency}
  - {move: pause, at: stock}
  - {move: place, order: 1, event: 1, currency: USD}
  - {move: providers, what: second-off}
  - {move: calm}
  - {move: choose, what: new}
  - {move: ship, order: 1, event: 2}
