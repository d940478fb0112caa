seed: 1032
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], after: alpha}
moves:
  - {move: break, what: "500", at: alpha}
  - {move: write, what: placed, order: 9, event: 1}
      # order 9: call of event 1 at alpha, request: unknown
      # order 9: needs-action; 1 create RUNNING (alpha parked: unsafe_to_resend)
  - {move: write, what: placed, order: 9, event: 3}
      # order 9: needs-action; 1 create RUNNING (alpha parked: unsafe_to_resend); 3 create RUNNING
  - {move: write, what: shipped, order: 9, event: 4}
      # order 9: needs-action; 1 create RUNNING (alpha parked: unsafe_to_resend); 3 create RUNNING; 4 change RUNNING
  - {move: act, what: skip, order: 9, event: 1, at: alpha}
      # order 9: needs-action; 1 create PARTIALLY_COMPLETED; 3 extra_create RUNNING (alpha parked: extra_create); 4 change RUNNING (beta parked: dependency_given_up)
  - {move: act, what: manual, order: 9, event: 3, at: alpha}
      # order 9: call of event 4 at beta, request: succeeded
      # order 9: partly-completed; 1 create PARTIALLY_COMPLETED; 3 extra_create COMPLETED; 4 change COMPLETED
      # order 9: BROKEN T4/call-after-given-up-call: the call of event 4 at beta was sent unasked, although the call of event 1 at alpha was given up
