seed: 50
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: "429", at: alpha}
  - {move: write, what: placed, order: 21, event: 1}
      # order 21: call of event 1 at alpha, request: retry
      # order 21: waiting; 1 create RUNNING
  - {move: write, what: placed, order: 21, event: 2}
      # order 21: waiting; 1 create RUNNING; 2 create RUNNING
  - {move: act, what: cancel, order: 21, event: 1}
      # order 21: BROKEN T5/offer-refused/cancel: Ebb refuses what it has offered: operate: cancel: the steps are already being undone, or have been
