seed: 6
source: {}
destinations:
  - {name: alpha, events: [placed], pivot: "true"}
moves:
  - {move: write, what: placed, order: 3, event: 1}
      # order 3: call of event 1 at alpha, request: succeeded
      # order 3: completed; 1 create COMPLETED
  - {move: write, what: canceled, order: 3, event: 2}
      # order 3: needs-action; 1 create COMPLETED
  - {move: write, what: placed, order: 3, event: 3}
      # order 3: needs-action; 1 create COMPLETED; 3 create RUNNING
  - {move: act, what: cancel, order: 3, event: 1}
      # order 3: needs-action; 1 create COMPLETED; 3 create COMPENSATED
  - {move: act, what: keep, order: 3, event: 1}
      # order 3: undone; 1 create COMPLETED; 3 create COMPENSATED
      # order 3: BROKEN T1/undone-order-has-effect/other-lifecycle: the order is undone, but the call of event 1 at alpha is done
