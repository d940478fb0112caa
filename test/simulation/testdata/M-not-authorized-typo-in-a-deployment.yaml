# A typo in authorize.yaml holds back the recipe's other files, so no edit voids a payment without making a new one.
seed: 1
recipe: checkout
moves:
  - {move: place, order: 1, event: 1}
  - {move: deploy, what: change-order, flaw: typo, file: consumers/authorize.yaml}
  - {move: change, order: 1, event: 2}
  - {move: deploy, what: change-order}
  - {move: change, order: 1, event: 4}
  - {move: ship, order: 1, event: 6}
