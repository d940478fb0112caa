seed: 59
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], on_rejected: park}
  - {name: gamma, events: [shipped], on_rejected: park}
moves:
  - {move: answer, what: reject, order: 19, event: 3, at: gamma}
  - {move: write, what: shipped, order: 19, event: 3}
      # order 19: call of event 3 at beta, request: succeeded
      # order 19: call of event 3 at gamma, request: rejected
      # order 19: needs-action; 3 change RUNNING (gamma parked: rejected)
  - {move: look, order: 19}
      # order 19: BROKEN T5/cannot-give-up/change-has-other-calls: the call of event 3 at gamma is parked, and cannot be given up alone
