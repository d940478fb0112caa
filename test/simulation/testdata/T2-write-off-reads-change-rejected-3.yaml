# Ebb does not offer to undo a change that has a debt, and giving up the debt leaves the order
# Partly completed.
seed: 3
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], on_rejected: park}
moves:
  - {move: break, what: reject, at: beta}
  - {move: write, what: shipped, order: 28, event: 3}
  - {move: act, what: compensate, order: 28, event: 3}
