seed: 3406909207
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [returned], pivot: event}
moves:
  - {move: write, what: canceled, order: 29, event: 4}
  - {move: write, what: placed, order: 29, event: 5}
      # order 29: Ebb publishes SagaParked for event 5
      # order 29: needs-action; 5 create RUNNING (alpha parked: canceled_first)
  - {move: write, what: placed, order: 29, event: 6, version: same}
      # order 29: Ebb publishes SagaParked for event 6
      # order 29: needs-action; 5 create RUNNING (alpha parked: canceled_first); 6 create RUNNING (alpha parked: canceled_first)
  - {move: write, what: returned, order: 29, event: 8}
      # order 29: needs-action; 5 create RUNNING (alpha parked: canceled_first); 6 create RUNNING (alpha parked: canceled_first); 8 change RUNNING
  - {move: write, what: canceled, order: 29, event: 9}
  - {move: act, what: compensate, order: 29, event: 6}
      # order 29: Ebb publishes SagaResumed for event 6
      # order 29: Ebb publishes SagaResumed for event 5
      # order 29: Ebb publishes SagaCompensated for event 6
      # order 29: Ebb publishes SagaCompensated for event 8
      # order 29: Ebb publishes SagaCompensated for event 5
      # order 29: undone; 5 create COMPENSATED; 6 create COMPENSATED; 8 change COMPENSATED
      # order 29: BROKEN L/cancel-passes-pivot-event: event 5 was canceled despite event 8
