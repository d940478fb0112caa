# A typo in one file holds back the example's other files, and all of them take effect once it is
# corrected.
seed: 1
example: checkout
moves:
  - {move: place, order: 1, event: 1}
  - {move: deploy, what: change-order, flaw: typo, file: consumers/authorize.yaml}
  - {move: change, order: 1, event: 2}
  - {move: deploy, what: change-order}
  - {move: change, order: 1, event: 4}
  - {move: ship, order: 1, event: 6}
