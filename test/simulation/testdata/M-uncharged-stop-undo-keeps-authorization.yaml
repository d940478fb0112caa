# A cancel crosses the parcel, and stopping at the refused void keeps the authorization for the capture.
seed: 1
example: another-card
moves:
  - {move: answer, what: reject, order: 1, event: 1, at: label, undo: true}
  - {move: place, order: 1, event: 1}
  - {move: cancel, order: 1, event: 2}
  - {move: ship, what: late, order: 1, event: 3}
  - {move: act, what: rejected, order: 1, event: 1, at: label, undo: true}
  - {move: act, what: stop-undo, order: 1, event: 1, at: label, undo: true}
  - {move: act, what: retry, order: 1, event: 3, at: capture}
