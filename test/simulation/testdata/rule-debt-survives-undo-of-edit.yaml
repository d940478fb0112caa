# Ebb does not offer to undo an edit if that would also undo the shipment that builds on it, and so
# hide the shipment's debt.
seed: 1
source: {unique_by: {shipped: once}}
destinations:
  - {name: alpha, events: [placed, edited]}
  - {name: beta, events: [shipped], from: alpha, on_rejected: park}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: edited, order: 1, event: 2}
  - {move: answer, what: reject, order: 1, event: 3, at: beta}
  - {move: write, what: shipped, order: 1, event: 3}
  - {move: act, what: compensate, order: 1, event: 2}
