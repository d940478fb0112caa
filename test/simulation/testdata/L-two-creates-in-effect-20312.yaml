# A cancel spares an extra create with a higher version that an operator has sent, even while the
# undo of the first create is stuck.
seed: 20312
source: {versioned: true}
destinations:
  - {name: gamma, events: [placed]}
moves:
  - {move: answer, what: reject, order: 20, event: 1, at: gamma, undo: true}
  - {move: write, what: placed, order: 20, event: 1}
  - {move: write, what: placed, order: 20, event: 2}
  - {move: act, what: retry, order: 20, event: 2}
  - {move: write, what: canceled, order: 20, event: 4, version: lower}
