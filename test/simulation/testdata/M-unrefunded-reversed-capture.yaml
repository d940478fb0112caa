# The failure of a refund is found and repaired, although its first poll fails and its second dies with the worker.
seed: 1
example: polled-refunds
moves:
  - {move: place, order: 1, event: 1}
  - {move: ship, order: 1, event: 2}
  - {move: act, what: compensate, order: 1, event: 1}
  - {move: break, what: "500", order: 1, at: capture, undo: true}
  - {move: reverse, order: 1, event: 2, at: capture, undo: true}
  - {move: crash, order: 1, event: 2, at: capture, undo: true}
  - {move: repair, order: 1, at: capture, undo: true}
  - {move: wait, for: 2m}
  - {move: wait, for: 2m}
  - {move: act, what: accept-conflict, order: 1, event: 2, at: capture, undo: true}
