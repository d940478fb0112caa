# Ebb refuses to resend a payment that an operator has made by hand, because the provider would
# authorize the total a second time.
seed: 1
example: checkout
moves:
  - {move: answer, what: unreachable, order: 1, event: 1, at: authorize}
  - {move: place, order: 1, event: 1}
  - {move: act, what: manual, order: 1, event: 1, at: authorize}
  - {move: replay, what: resend, order: 1, at: authorize}
