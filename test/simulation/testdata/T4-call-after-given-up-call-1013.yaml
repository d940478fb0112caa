seed: 1013
source: {unique_by: {canceled: once, placed: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed, edited], after: alpha}
  - {name: gamma, events: [shipped, placed], on_rejected: ignore}
moves:
  - {move: write, what: placed, order: 11, event: 7, lacks: ref}
      # order 11: needs-action; 7 create RUNNING (alpha parked: uncompared) (beta parked: uncompared) (gamma parked: uncompared)
  - {move: act, what: skip, order: 11, event: 7, at: beta}
      # order 11: needs-action; 7 create RUNNING (alpha parked: uncompared) (gamma parked: uncompared)
  - {move: write, what: edited, order: 11, event: 9}
      # order 11: needs-action; 7 create RUNNING (alpha parked: uncompared) (gamma parked: uncompared); 9 change RUNNING
  - {move: act, what: skip, order: 11, event: 7, at: alpha}
      # order 11: call of event 9 at beta, request: succeeded
      # order 11: needs-action; 7 create RUNNING (gamma parked: uncompared); 9 change COMPLETED
      # order 11: BROKEN T4/call-after-given-up-call: the call of event 9 at beta was sent unasked, although the call of event 7 at alpha was given up
