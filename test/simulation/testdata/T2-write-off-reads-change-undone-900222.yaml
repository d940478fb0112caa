# An edit that is undone with a rejected create has no debt of its own, so the order reads Change
# undone for the rejected edit of its second attempt.
seed: 900222
source: {}
destinations:
  - {name: alpha, events: [placed], on_rejected: park}
  - {name: beta, events: [edited]}
moves:
  - {move: answer, what: reject, order: 22, event: 1, at: alpha}
  - {move: write, what: placed, order: 22, event: 1}
  - {move: write, what: edited, order: 22, event: 2}
  - {move: write, what: placed, order: 22, event: 5}
  - {move: answer, what: reject, order: 22, event: 6, at: beta}
  - {move: write, what: edited, order: 22, event: 6}
  - {move: act, what: compensate, order: 22, event: 1}
