# An order ships without a question after a resend that the provider has recognized.
seed: 1
example: checkout
moves:
  - {move: place, order: 1, event: 1}
  - {move: replay, what: resend, order: 1, at: authorize}
  - {move: ship, order: 1, event: 2}
