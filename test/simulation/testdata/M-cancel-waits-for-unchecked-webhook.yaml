# A cancel does not void an authorization before Ebb has checked the webhook about it, so its failure is still reported.
seed: 1
example: change-order
moves:
  - {move: place, order: 1, event: 1}
  - {move: delay, order: 1, event: 1, at: authorize}
  - {move: reverse, order: 1, event: 1, at: authorize}
  - {move: cancel, order: 1, event: 2}
  - {move: arrive, order: 1, event: 1, at: authorize}
  - {move: wait, for: 2m}
  - {move: act, what: accept-conflict, order: 1, event: 1, at: authorize}
