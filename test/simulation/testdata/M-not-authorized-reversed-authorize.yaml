# Webhooks about the authorization that an edit has voided ask nothing, but the failure of the new one does.
seed: 1
example: change-order
moves:
  - {move: place, order: 1, event: 1}
  - {move: callback, order: 1, event: 1, at: authorize}
  - {move: delay, order: 1, event: 2, at: void-payment}
  - {move: change, what: only-total, order: 1, event: 2}
  - {move: callback, order: 1, event: 1, at: authorize}
  - {move: arrive, order: 1, event: 2, at: void-payment}
  - {move: wait, for: 2m}
  - {move: callback, order: 1, event: 1, at: authorize}
  - {move: reverse, order: 1, event: 2, at: authorize}
