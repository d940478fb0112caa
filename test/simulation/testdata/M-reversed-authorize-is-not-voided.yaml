# A cancel undoes nothing while a result is disputed, and then leaves out the call that has failed.
seed: 1
example: change-order
moves:
  - {move: place, order: 1, event: 1}
  - {move: reverse, order: 1, event: 1, at: authorize}
  - {move: cancel, order: 1, event: 2}
  - {move: act, what: accept-conflict, order: 1, event: 1, at: authorize}
