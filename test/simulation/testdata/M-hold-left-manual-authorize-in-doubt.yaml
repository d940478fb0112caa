# An order needs action while an authorization in doubt may stand beside a manual one.
seed: 1
example: checkout
moves:
  - {move: answer, what: lose-response, order: 1, event: 1, at: authorize}
  - {move: place, order: 1, event: 1}
  - {move: connect, what: new-credential}
  - {move: calm}
  - {move: act, what: manual, order: 1, event: 1, at: authorize}
  - {move: calm}
