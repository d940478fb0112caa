# A resend to a provider that has lost an edited order asks about the voided authorization, and
# restores only the new one.
seed: 1
example: change-order
moves:
  - {move: place, order: 1, event: 1}
  - {move: change, what: only-total, order: 1, event: 2}
  - {move: lose-data, order: 1, at: authorize}
  - {move: replay, what: resend, order: 1, at: authorize}
  - {move: act, what: skip, order: 1, event: 1, at: authorize}
  - {move: ship, order: 1, event: 3}
  - {move: act, what: retry, order: 1, event: 3}
