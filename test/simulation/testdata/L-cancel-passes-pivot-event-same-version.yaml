seed: 101415569
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped], pivot: event}
moves:
  - {move: answer, what: reject, order: 25, event: 1, at: alpha}
  - {move: write, what: placed, order: 25, event: 1}
      # order 25: call of event 1 at alpha, request: rejected
      # order 25: undone; 1 create COMPENSATED
  - {move: write, what: placed, order: 25, event: 2, version: same}
      # order 25: needs-action; 1 create COMPENSATED; 2 create RUNNING (alpha parked: superseded)
  - {move: write, what: shipped, order: 25, event: 4}
      # order 25: needs-action; 1 create COMPENSATED; 2 create RUNNING (alpha parked: superseded); 4 change RUNNING (gamma parked: create_compensated)
  - {move: write, what: canceled, order: 25, event: 6}
      # order 25: needs-action; 1 create COMPENSATED; 2 create COMPENSATED; 4 change RUNNING (gamma parked: create_compensated)
      # order 25: BROKEN L/cancel-passes-pivot-event: event 2 was canceled despite event 4
