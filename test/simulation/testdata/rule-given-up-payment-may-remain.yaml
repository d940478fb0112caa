# If an operator gives up on a payment that awaits the customer, the outcome says that its effect
# may remain.
seed: 200060
example: checkout
moves:
  - {move: place, what: 3ds, order: 12, event: 3}
  - {move: place, what: 3ds, order: 12, event: 4}
  - {move: act, what: skip, order: 12, event: 5, at: authorize}
  - {move: act, what: retry, order: 12, event: 5, at: label}
