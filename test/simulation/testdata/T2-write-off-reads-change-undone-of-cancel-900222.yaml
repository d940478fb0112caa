# A cancel that is undone with a rejected create has no debt of its own, so the order reads Change
# undone for the rejected edit of its second attempt.
seed: 900222
source: {}
destinations:
  - {name: alpha, events: [placed], on_rejected: park}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [edited, canceled]}
  - {name: sigma, events: [returned], pivot: "true"}
moves:
  - {move: answer, what: reject, order: 22, event: 1, at: alpha}
  - {move: write, what: placed, order: 22, event: 1}
  - {move: write, what: returned, order: 22, event: 3}
  - {move: write, what: canceled, order: 22, event: 4}
  - {move: write, what: placed, order: 22, event: 5}
  - {move: answer, what: reject, order: 22, event: 6, at: beta}
  - {move: write, what: edited, order: 22, event: 6}
  - {move: act, what: compensate, order: 22, event: 1}
