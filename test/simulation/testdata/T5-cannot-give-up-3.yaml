seed: 3
source: {}
destinations:
  - {name: delta, events: [placed], on_rejected: park}
moves:
  - {move: answer, what: reject, order: 6, event: 1, at: delta}
  - {move: write, what: placed, order: 6, event: 1}
      # order 6: call of event 1 at delta, request: rejected
      # order 6: needs-action; 1 create RUNNING (delta parked: rejected)
  - {move: look, order: 6}
      # order 6: BROKEN T5/cannot-give-up: the call of event 1 at delta is parked, and cannot be given up alone
