# An operator can send a call although the one before it was given up, and the order then reads
# Partly completed.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], on_rejected: park}
  - {name: beta, events: [placed], after: alpha}
moves:
  - {move: answer, what: reject, order: 1, event: 1, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: act, what: skip, order: 1, event: 1, at: alpha}
  - {move: pause, at: beta}
  - {move: act, what: retry, order: 1, event: 1, at: beta}
