# The refund of a return can fail after the rest of its charge was refunded, and is then owed again.
seed: 1
example: polled-refunds
moves:
  - {move: place, order: 1, event: 1}
  - {move: ship, order: 1, event: 2}
  - {move: return, order: 1, event: 3}
  - {move: act, what: compensate, order: 1, event: 1}
  - {move: reverse, order: 1, event: 3, at: refund}
  - {move: act, what: accept-conflict, order: 1, event: 3, at: refund}
  - {move: act, what: manual, order: 1, event: 3, at: refund}
