seed: 10223
source: {versioned: true, keep_after_pivot: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed]}
  - {name: sigma, events: [placed], from: beta, pivot: "true"}
moves:
  - {move: pause, at: beta}
  - {move: write, what: placed, order: 29, event: 1}
      # order 29: call of event 1 at alpha, request: succeeded
      # order 29: waiting; 1 create RUNNING
  - {move: write, what: placed, order: 29, event: 2, version: same}
      # order 29: needs-action; 1 create RUNNING; 2 extra_create RUNNING (alpha parked: extra_create) (beta parked: extra_create) (sigma parked: extra_create)
  - {move: act, what: retry, order: 29, event: 2, at: sigma}
      # order 29: needs-action; 1 create RUNNING; 2 extra_create RUNNING (alpha parked: extra_create) (beta parked: extra_create)
  - {move: write, what: canceled, order: 29, event: 3}
      # order 29: undo of event 1 at alpha, request: succeeded
      # order 29: needs-action; 1 create COMPENSATED; 2 extra_create RUNNING (alpha parked: extra_create) (beta parked: extra_create)
  - {move: act, what: retry, order: 29, event: 2}
      # order 29: needs-action; 1 create COMPENSATED; 2 extra_create RUNNING (alpha parked: extra_create)
  - {move: resume, at: beta}
      # order 29: call of event 2 at beta, request: succeeded
      # order 29: call of event 2 at sigma, request: succeeded
  - {move: act, what: skip, order: 29, event: 2, at: alpha}
      # order 29: undone; 1 create COMPENSATED; 2 extra_create COMPLETED
      # order 29: BROKEN T1/undone-order-has-effect/after-action: the order is undone, but the call of event 2 at beta is done
