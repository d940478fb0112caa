# The release of the stock does not pass for the refund of a return, which a cancel has overtaken.
seed: 1
example: prepaid
moves:
  - {move: place, order: 1, event: 1}
  - {move: ship, order: 1, event: 2}
  - {move: pause, at: refund}
  - {move: return, order: 1, event: 3}
  - {move: cancel, order: 1, event: 4}
  - {move: resume, at: refund}
  - {move: act, what: retry, order: 1, event: 3, at: refund}
