seed: 3
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], on_rejected: park}
moves:
  - {move: break, what: reject, at: beta}
  - {move: write, what: shipped, order: 28, event: 3}
      # order 28: call of event 3 at beta, request: rejected
      # order 28: needs-action; 3 change RUNNING (beta parked: rejected)
  - {move: act, what: compensate, order: 28, event: 3}
      # order 28: change-undone; 3 change COMPENSATED
      # order 28: BROKEN T2/write-off-reads-change-undone: the debt of event 3 was written off
