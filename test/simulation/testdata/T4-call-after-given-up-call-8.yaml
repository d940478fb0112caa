seed: 8
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited], after: alpha}
moves:
  - {move: write, what: placed, order: 17, event: 1, lacks: amount}
      # order 17: needs-action; 1 create RUNNING (alpha parked: render_failed)
  - {move: write, what: edited, order: 17, event: 2}
      # order 17: needs-action; 1 create RUNNING (alpha parked: render_failed); 2 change RUNNING
  - {move: act, what: skip, order: 17, event: 1, at: alpha}
      # order 17: call of event 2 at beta, request: succeeded
      # order 17: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 17: BROKEN T4/call-after-given-up-call: the call of event 2 at beta was sent unasked, although the call of event 1 at alpha was given up
