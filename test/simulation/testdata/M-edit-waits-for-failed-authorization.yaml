# An edit waits for the conflict of the authorization that it would replace, and then for the retry of that call.
seed: 2790536778
example: change-order
moves:
  - {move: place, order: 12, event: 1}
  - {move: reverse, order: 12, event: 1, at: authorize}
  - {move: change, what: declined, order: 12, event: 3}
  - {move: act, what: dismiss-conflict, order: 12, event: 1, at: authorize}
  - {move: act, what: accept-conflict, order: 12, event: 1, at: authorize}
  - {move: act, what: retry, order: 12, event: 1, at: authorize}
