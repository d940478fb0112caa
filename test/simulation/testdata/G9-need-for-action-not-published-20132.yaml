seed: 20132
source: {}
destinations:
  - {name: alpha, events: [placed], lookup: true, pending: callback, on_timeout: park}
moves:
  - {move: answer, what: pend, order: 8, event: 1, at: alpha}
  - {move: write, what: placed, order: 8, event: 1}
      # order 8: call of event 1 at alpha, request: pending
      # order 8: waiting; 1 create RUNNING
  - {move: wait, for: 35m0s}
      # order 8: call of event 1 at alpha, lookup: pending
      # order 8: needs-action; 1 create RUNNING (alpha parked: pending_timeout)
  - {move: pause, at: alpha}
  - {move: write, what: canceled, order: 8, event: 2}
      # order 8: needs-action; 1 create COMPENSATING (alpha parked: unresolved)
      # order 8: BROKEN G9/need-for-action-not-published: the outcome of event 1 has the wrong requiresAction
