seed: 8
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
moves:
  - {move: write, what: placed, order: 15, event: 1}
      # order 15: call of event 1 at alpha, request: succeeded
      # order 15: completed; 1 create COMPLETED
  - {move: break, what: reject, at: beta}
  - {move: write, what: edited, order: 15, event: 2, version: same}
      # order 15: call of event 2 at beta, request: rejected
      # order 15: completed; 1 create COMPLETED; 2 change COMPENSATED
      # order 15: BROKEN T2/status-hides-rejected-change: the order is completed, but event 2 was rejected
