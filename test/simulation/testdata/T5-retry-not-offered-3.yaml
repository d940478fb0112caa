seed: 3
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: omit-field, at: alpha}
  - {move: write, what: placed, order: 17, event: 1}
      # order 17: call of event 1 at alpha, request: succeeded
      # order 17: completed; 1 create COMPLETED
  - {move: act, what: compensate, order: 17, event: 1}
      # order 17: needs-action; 1 create COMPENSATING (alpha parked: no_request)
  - {move: edit, what: correct, at: alpha}
  - {move: look, order: 17}
      # order 17: BROKEN T5/retry-not-offered: a retry of the undo of event 1 at alpha would work, but is not offered
