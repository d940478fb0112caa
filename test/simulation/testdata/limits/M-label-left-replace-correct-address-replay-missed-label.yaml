# A backfill of order.placed buys a second label, which is a documented limit because Ebb cannot
# know that the order's label.requested buys the same one.
seed: 7
recipe: correct-address
moves:
  - {move: pause, at: stock}
  - {move: place, order: 9, event: 3}
  - {move: deploy, what: checkout}
  - {move: replay, what: missed, order: 9, at: label}
  - {move: resume, at: stock}
