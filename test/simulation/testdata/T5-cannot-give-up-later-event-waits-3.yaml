seed: 3
source: {}
destinations:
  - {name: beta, events: [shipped, placed], on_rejected: park}
moves:
  - {move: break, what: reject, at: beta}
  - {move: write, what: placed, order: 27, event: 5}
      # order 27: call of event 5 at beta, request: rejected
      # order 27: needs-action; 5 create RUNNING (beta parked: rejected)
  - {move: write, what: shipped, order: 27, event: 9}
      # order 27: needs-action; 5 create RUNNING (beta parked: rejected); 9 change RUNNING
  - {move: look, order: 27}
      # order 27: BROKEN T5/cannot-give-up/later-event-waits: the call of event 5 at beta is parked, and cannot be given up alone
