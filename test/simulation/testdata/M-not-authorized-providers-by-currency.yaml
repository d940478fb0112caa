# An order that waits for its stock while its currency moves to a second provider is still authorized by the first.
seed: 1
example: checkout
moves:
  - {move: pause, at: stock}
  - {move: place, order: 1, event: 1, currency: USD}
  - {move: providers, what: by-currency}
  - {move: calm}
  - {move: choose, what: old}
  - {move: ship, order: 1, event: 2}
