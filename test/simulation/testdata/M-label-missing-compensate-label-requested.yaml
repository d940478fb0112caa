# An operator voids the only label by undoing its event, and the order still reads Completed.
seed: 1
recipe: correct-address
moves:
  - {move: place, order: 8, event: 1}
  - {move: act, what: compensate, order: 8, event: 2}
