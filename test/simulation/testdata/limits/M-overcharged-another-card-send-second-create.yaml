# The customer pays twice because an operator knowingly sends a second create, which Ebb has parked
# to prevent that.
seed: 1
example: try-confirm-cancel
moves:
  - {move: delay, order: 1, event: 1, at: capture}
  - {move: place, order: 1, event: 1}
  - {move: place, order: 1, event: 2}
  - {move: arrive, order: 1, event: 1, at: capture}
  - {move: act, what: retry, order: 1, event: 3}
