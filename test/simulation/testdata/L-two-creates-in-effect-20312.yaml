seed: 20312
source: {versioned: true}
destinations:
  - {name: gamma, events: [placed]}
moves:
  - {move: answer, what: reject, order: 20, event: 1, at: gamma, undo: true}
  - {move: write, what: placed, order: 20, event: 1}
      # order 20: call of event 1 at gamma, request: succeeded
      # order 20: completed; 1 create COMPLETED
  - {move: write, what: placed, order: 20, event: 2}
      # order 20: needs-action; 1 create COMPLETED; 2 extra_create RUNNING (gamma parked: extra_create)
  - {move: act, what: retry, order: 20, event: 2}
      # order 20: call of event 2 at gamma, request: succeeded
      # order 20: completed; 1 create COMPLETED; 2 extra_create COMPLETED
  - {move: write, what: canceled, order: 20, event: 4, version: lower}
      # order 20: undo of event 1 at gamma, request: rejected
      # order 20: needs-action; 1 create COMPENSATING (gamma parked: rejected); 2 create COMPLETED
      # order 20: BROKEN L/two-creates-in-effect: the call of event 1 at gamma and the call of event 2 at gamma are both in effect
