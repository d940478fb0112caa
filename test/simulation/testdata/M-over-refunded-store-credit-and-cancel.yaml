# A cancel asks before it refunds a whole charge, of which a return has been paid as store credit.
seed: 1
example: store-credit
moves:
  - {move: place, order: 1, event: 1}
  - {move: ship, order: 1, event: 2}
  - {move: return, order: 1, event: 3}
  - {move: cancel, order: 1, event: 4}
  - {move: act, what: manual, order: 1, event: 2, at: capture, undo: true}
