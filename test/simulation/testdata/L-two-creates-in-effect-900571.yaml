seed: 900571
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed, edited]}
  - {name: beta, events: [placed]}
  - {name: gamma, events: [shipped]}
  - {name: kappa, events: [placed, canceled], from: gamma}
moves:
  - {move: write, what: placed, order: 10, event: 1}
      # order 10: call of event 1 at alpha, request: succeeded
      # order 10: call of event 1 at beta, request: succeeded
      # order 10: Ebb has published SagaParked for event 1
      # order 10: needs-action; 1 create RUNNING (kappa parked: missing_response)
  - {move: write, what: edited, order: 10, event: 2}
      # order 10: call of event 2 at alpha, request: succeeded
      # order 10: Ebb has published SagaCompleted for event 2
      # order 10: needs-action; 1 create RUNNING (kappa parked: missing_response); 2 change COMPLETED
  - {move: write, what: placed, order: 10, event: 4, version: same}
      # order 10: Ebb has published SagaParked for event 4
      # order 10: needs-action; 1 create RUNNING (kappa parked: missing_response); 2 change COMPLETED; 4 create RUNNING (alpha parked: superseded)
  - {move: act, what: manual, order: 10, event: 4, at: alpha}
      # order 10: call of event 4 at beta, request: succeeded
      # order 10: Ebb has published SagaResumed for event 4
      # order 10: needs-action; 1 create RUNNING (kappa parked: missing_response); 2 change COMPLETED; 4 create RUNNING
      # order 10: BROKEN L/two-creates-in-effect: the call of event 1 at alpha and the call of event 4 at beta are both in effect
