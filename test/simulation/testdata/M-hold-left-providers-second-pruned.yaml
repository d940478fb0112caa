# An order that waits for its stock while a split by currency is rolled back is authorized only once.
seed: 1
example: checkout
moves:
  - {move: providers, what: by-currency}
  - {move: pause, at: stock}
  - {move: place, order: 1, event: 1, currency: USD}
  - {move: providers, what: second-pruned}
  - {move: calm}
  - {move: choose, what: old}
