# An authorization in doubt is not resent to another address, even by a retry.
seed: 1
example: checkout
moves:
  - {move: answer, what: lose-response, order: 1, event: 1, at: authorize}
  - {move: place, order: 1, event: 1}
  - {move: connect, what: new-address}
  - {move: calm}
  - {move: act, what: retry, order: 1, event: 1, at: authorize}
  - {move: calm}
  - {move: act, what: happened, order: 1, event: 1, at: authorize}
  - {move: calm}
