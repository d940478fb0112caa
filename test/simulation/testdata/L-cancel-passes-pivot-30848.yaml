seed: 30848
source: {versioned: true}
destinations:
  - {name: beta, events: [placed], unwanted: when, pivot: "true"}
moves:
  - {move: write, what: placed, order: 10, event: 1, unwanted: beta}
      # order 10: completed; 1 create COMPLETED
  - {move: write, what: placed, order: 10, event: 2, version: same}
      # order 10: needs-action; 1 create COMPLETED; 2 extra_create RUNNING (beta parked: extra_create)
  - {move: act, what: manual, order: 10, event: 2, at: beta}
      # order 10: completed; 1 create COMPLETED; 2 extra_create COMPLETED
  - {move: write, what: canceled, order: 10, event: 5}
      # order 10: needs-action; 1 create COMPENSATED; 2 extra_create COMPLETED
      # order 10: BROKEN L/cancel-passes-pivot: event 1 was canceled despite the call of event 2 at beta
