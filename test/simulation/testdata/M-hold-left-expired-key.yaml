# An authorization in doubt is not resent after a day, unless its file says that keys last longer.
seed: 1
example: checkout
moves:
  - {move: answer, what: lose-response, order: 1, event: 1, at: authorize}
  - {move: place, order: 1, event: 1}
  - {move: wait, for: 48h}
  - {move: calm}
  - {move: act, what: retry, order: 1, event: 1, at: authorize}
  - {move: calm}
  - {move: act, what: happened, order: 1, event: 1, at: authorize}
  - {move: calm}
