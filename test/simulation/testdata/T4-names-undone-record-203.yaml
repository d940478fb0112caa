seed: 203
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [edited, returned], from: beta}
moves:
  - {move: answer, what: lose-response, order: 8, event: 2, at: beta, undo: true}
  - {move: answer, what: reject, order: 8, event: 2, at: gamma}
  - {move: write, what: edited, order: 8, event: 2}
      # order 8: call of event 2 at beta, request: succeeded
      # order 8: call of event 2 at gamma, request: rejected
      # order 8: undo of event 2 at beta, request: unknown
      # order 8: Ebb publishes SagaParked for event 2
      # order 8: needs-action; 2 change COMPENSATING (beta parked: unsafe_to_resend)
  - {move: act, what: skip, order: 8, event: 2, at: beta, undo: true}
      # order 8: Ebb publishes SagaCompensated for event 2
      # order 8: Ebb publishes SagaResumed for event 2
      # order 8: partly-undone; 2 change PARTIALLY_COMPENSATED
  - {move: write, what: returned, order: 8, event: 3}
      # order 8: call of event 3 at gamma, request: succeeded
      # order 8: Ebb publishes SagaCompleted for event 3
      # order 8: partly-undone; 2 change PARTIALLY_COMPENSATED; 3 change COMPLETED
      # order 8: BROKEN T4/names-undone-record: the call of event 3 at gamma names the call of event 2 at beta, which was undone
