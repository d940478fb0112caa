seed: 900222
source: {}
destinations:
  - {name: alpha, events: [placed], on_rejected: park}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [edited, canceled]}
  - {name: sigma, events: [returned], pivot: "true"}
moves:
  - {move: answer, what: reject, order: 22, event: 1, at: alpha}
  - {move: write, what: placed, order: 22, event: 1}
      # order 22: call of event 1 at alpha, request: rejected
      # order 22: Ebb has published SagaParked for event 1
      # order 22: needs-action; 1 create RUNNING (alpha parked: rejected)
  - {move: write, what: returned, order: 22, event: 3}
      # order 22: needs-action; 1 create RUNNING (alpha parked: rejected); 3 change RUNNING
  - {move: write, what: canceled, order: 22, event: 4}
      # order 22: call of event 4 at gamma, request: succeeded
      # order 22: Ebb has published SagaCompleted for event 4
      # order 22: needs-action; 1 create RUNNING (alpha parked: rejected); 3 change RUNNING; 4 cancel COMPLETED
  - {move: write, what: placed, order: 22, event: 5}
      # order 22: needs-action; 1 create RUNNING (alpha parked: rejected); 3 change RUNNING; 4 cancel COMPLETED; 5 create RUNNING
  - {move: answer, what: reject, order: 22, event: 6, at: beta}
  - {move: write, what: edited, order: 22, event: 6}
      # order 22: call of event 6 at beta, request: rejected
      # order 22: call of event 6 at gamma, request: succeeded
      # order 22: undo of event 6 at gamma, request: succeeded
      # order 22: Ebb has published SagaCompensated for event 6
      # order 22: needs-action; 1 create RUNNING (alpha parked: rejected); 3 change RUNNING; 4 cancel COMPLETED; 5 create RUNNING; 6 change COMPENSATED
  - {move: act, what: compensate, order: 22, event: 1}
      # order 22: undo of event 4 at gamma, request: succeeded
      # order 22: call of event 5 at alpha, request: succeeded
      # order 22: Ebb has published SagaResumed for event 1
      # order 22: Ebb has published SagaCompensated for event 1
      # order 22: Ebb has published SagaCompensated for event 3
      # order 22: Ebb has published SagaCompensated for event 4
      # order 22: Ebb has published SagaCompleted for event 5
      # order 22: change-undone; 1 create COMPENSATED; 3 change COMPENSATED; 4 cancel COMPENSATED; 5 create COMPLETED; 6 change COMPENSATED
      # order 22: BROKEN T2/write-off-reads-change-undone: the debt of event 4 was written off
