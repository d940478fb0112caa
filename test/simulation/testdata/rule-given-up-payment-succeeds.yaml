# If the customer completes a payment that an operator has given up, the label waits until the
# operator records that success.
seed: 1
example: checkout
moves:
  - {move: place, what: 3ds, order: 1, event: 1}
  - {move: act, what: skip, order: 1, event: 1, at: authorize}
  - {move: authenticate, what: unreported, order: 1}
  - {move: act, what: happened, order: 1, event: 1, at: authorize}
