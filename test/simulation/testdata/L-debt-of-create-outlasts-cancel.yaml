# A cancel does not erase a rejected fee of the create itself, and an operator can then record it.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: sigma, events: [placed], after: alpha, on_rejected: park, undo: none}
moves:
  - {move: answer, what: reject, order: 1, event: 1, at: sigma}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: act, what: manual, order: 1, event: 1, at: sigma}
