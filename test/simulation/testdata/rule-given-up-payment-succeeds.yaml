# An operator gives up on a payment that waits for 3-D Secure, and the customer then finishes it. Ebb no longer polls
# the payment, so the label waits until the operator records the success.
seed: 1
recipe: checkout
moves:
  - {move: place, what: 3ds, order: 1, event: 1}
  - {move: act, what: skip, order: 1, event: 1, at: authorize}
  - {move: authenticate, order: 1}
  - {move: act, what: happened, order: 1, event: 1, at: authorize}
