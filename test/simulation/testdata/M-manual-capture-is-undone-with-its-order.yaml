# A capture that an operator records while its order is being undone is refunded with the rest of
# the order.
seed: 4011468150
example: checkout
moves:
  - {move: place, order: 1, event: 1}
  - {move: answer, what: reject, order: 1, event: 2, at: capture}
  - {move: ship, order: 1, event: 2}
  - {move: act, what: compensate, order: 1, event: 1}
  - {move: act, what: manual, order: 1, event: 2, at: capture}
  - {move: act, what: dismiss-conflict, order: 1, event: 2, at: capture}
