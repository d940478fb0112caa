seed: 3048
source: {}
destinations:
  - {name: alpha, events: [placed], unwanted: skip}
  - {name: gamma, events: [edited], from: alpha, if_from: true}
  - {name: delta, events: [edited], on_rejected: ignore}
moves:
  - {move: break, what: unreachable, at: delta}
  - {move: write, what: placed, order: 23, event: 1, unwanted: alpha}
      # order 23: completed; 1 create COMPLETED
  - {move: write, what: placed, order: 23, event: 2}
      # order 23: needs-action; 1 create COMPLETED; 2 extra_create RUNNING (alpha parked: extra_create)
  - {move: write, what: edited, order: 23, event: 3}
      # order 23: call of event 3 at delta, request: not_sent
      # order 23: needs-action; 1 create COMPLETED; 2 extra_create RUNNING (alpha parked: extra_create); 3 change RUNNING
  - {move: act, what: retry, order: 23, event: 2}
      # order 23: call of event 2 at alpha, request: succeeded
      # order 23: waiting; 1 create COMPLETED; 2 extra_create COMPLETED; 3 change RUNNING
  - {move: act, what: manual, order: 23, event: 3, at: delta}
      # order 23: completed; 1 create COMPLETED; 2 extra_create COMPLETED; 3 change COMPLETED
      # order 23: BROKEN T2/missing-call-reads-completed: the event is COMPLETED, but the call of event 3 at gamma is not in effect
