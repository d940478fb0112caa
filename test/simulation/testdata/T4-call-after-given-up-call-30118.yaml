seed: 30118
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed, edited], pending: poll}
  - {name: beta, events: [canceled], after: alpha}
  - {name: gamma, events: [placed], on_rejected: park, pivot: "true"}
moves:
  - {move: answer, what: pend, order: 17, event: 1, at: alpha}
  - {move: write, what: placed, order: 17, event: 1}
      # order 17: call of event 1 at alpha, request: pending
      # order 17: call of event 1 at gamma, request: succeeded
      # order 17: waiting; 1 create RUNNING
  - {move: write, what: canceled, order: 17, event: 2}
      # order 17: needs-action; 1 create RUNNING; 2 cancel RUNNING
  - {move: act, what: skip, order: 17, event: 1, at: alpha}
      # order 17: needs-action; 1 create PARTIALLY_COMPLETED; 2 cancel RUNNING (beta parked: dependency_given_up)
  - {move: write, what: edited, order: 17, event: 6, version: same}
      # order 17: call of event 6 at alpha, request: succeeded
      # order 17: call of event 2 at beta, request: succeeded
      # order 17: needs-action; 1 create PARTIALLY_COMPLETED; 2 cancel COMPLETED; 6 change COMPLETED
      # order 17: BROKEN T4/call-after-given-up-call: the call of event 2 at beta was sent unasked, although the call of event 1 at alpha was given up
