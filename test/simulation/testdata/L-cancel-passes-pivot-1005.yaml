seed: 1005
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [canceled], pivot: "true"}
moves:
  - {move: write, what: canceled, order: 30, event: 1}
      # order 30: call of event 1 at gamma, request: succeeded
      # order 30: completed; 1 cancel COMPLETED
  - {move: write, what: placed, order: 30, event: 2, version: same}
      # order 30: undone; 1 cancel COMPLETED; 2 create COMPENSATED
      # order 30: BROKEN L/cancel-passes-pivot: event 2 was canceled despite the call of event 1 at gamma
