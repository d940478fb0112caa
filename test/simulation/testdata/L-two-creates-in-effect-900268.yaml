seed: 900268
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed]}
moves:
  - {move: pause, at: beta}
  - {move: answer, what: "429", order: 16, event: 1, at: alpha, undo: true}
  - {move: write, what: placed, order: 16, event: 1}
      # order 16: call of event 1 at alpha, request: succeeded
      # order 16: waiting; 1 create RUNNING
  - {move: act, what: cancel, order: 16, event: 1}
      # order 16: undo of event 1 at alpha, request: retry
      # order 16: waiting; 1 create COMPENSATING
  - {move: write, what: placed, order: 16, event: 2, version: same}
      # order 16: Ebb has published SagaParked for event 2
      # order 16: needs-action; 1 create COMPENSATING; 2 create RUNNING (alpha parked: superseded)
  - {move: resume, at: beta}
      # order 16: call of event 2 at beta, request: succeeded
      # order 16: BROKEN L/two-creates-in-effect: the call of event 1 at alpha and the call of event 2 at beta are both in effect
