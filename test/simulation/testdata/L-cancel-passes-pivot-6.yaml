seed: 6
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [edited], pivot: event}
moves:
  - {move: write, what: placed, order: 1, event: 1}
      # order 1: call of event 1 at alpha, request: succeeded
      # order 1: Ebb publishes SagaCompleted for event 1
      # order 1: completed; 1 create COMPLETED
  - {move: write, what: edited, order: 1, event: 2}
      # order 1: call of event 2 at gamma, request: succeeded
      # order 1: Ebb publishes SagaCompleted for event 2
      # order 1: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: write, what: canceled, order: 1, event: 5}
      # order 1: Ebb publishes SagaParked for event 1
      # order 1: needs-action; 1 create COMPLETED; 2 change COMPLETED
  - {move: write, what: placed, order: 1, event: 6}
      # order 1: needs-action; 1 create COMPLETED; 2 change COMPLETED; 6 create RUNNING
  - {move: write, what: edited, order: 1, event: 7}
      # order 1: needs-action; 1 create COMPLETED; 2 change COMPLETED; 6 create RUNNING; 7 change RUNNING
  - {move: act, what: cancel, order: 1, event: 1}
      # order 1: Ebb publishes SagaParked for event 6
  - {move: act, what: keep, order: 1, event: 1}
      # order 1: Ebb publishes SagaKept for event 1
      # order 1: Ebb publishes SagaCompleted for event 1
      # order 1: Ebb publishes SagaResumed for event 1
      # order 1: needs-action; 1 create COMPLETED; 2 change COMPLETED; 6 extra_create RUNNING (alpha parked: extra_create); 7 change RUNNING
  - {move: act, what: compensate, order: 1, event: 6}
      # order 1: Ebb publishes SagaResumed for event 6
      # order 1: Ebb publishes SagaCompensated for event 6
      # order 1: Ebb publishes SagaCompensated for event 7
      # order 1: undo of event 2 at gamma, request: succeeded
      # order 1: Ebb publishes SagaCompensated for event 2
      # order 1: undo of event 1 at alpha, request: succeeded
      # order 1: Ebb publishes SagaCompensated for event 1
      # order 1: undone; 1 create COMPENSATED; 2 change COMPENSATED; 6 extra_create COMPENSATED; 7 change COMPENSATED
      # order 1: BROKEN L/cancel-passes-pivot: event 1 was canceled despite the call of event 2 at gamma
