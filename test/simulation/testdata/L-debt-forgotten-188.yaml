seed: 188
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: kappa, events: [shipped]}
  - {name: sigma, events: [shipped], after: kappa, on_rejected: park, pending: callback}
moves:
  - {move: write, what: shipped, order: 28, event: 4}
      # order 28: call of event 4 at kappa, request: succeeded
      # order 28: call of event 4 at sigma, request: succeeded
      # order 28: Ebb publishes SagaCompleted for event 4
      # order 28: completed; 4 change COMPLETED
  - {move: reverse, order: 28, event: 4, at: sigma}
      # order 28: Ebb publishes SagaParked for event 4
      # order 28: a webhook says that the call of event 4 at sigma is declined
      # order 28: needs-action; 4 change COMPLETED
  - {move: act, what: compensate, order: 28, event: 4}
      # order 28: undo of event 4 at sigma, request: succeeded
      # order 28: undo of event 4 at kappa, request: succeeded
      # order 28: Ebb publishes SagaCompensated for event 4
      # order 28: needs-action; 4 change COMPENSATED
      # order 28: BROKEN L/debt-forgotten: the call of event 4 at sigma is owed, but its event was undone
