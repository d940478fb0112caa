seed: 2063
source: {}
destinations:
  - {name: beta, events: [placed], lookup: true, handler: true}
moves:
  - {move: break, what: "500", at: beta}
  - {move: write, what: placed, order: 11, event: 1}
      # order 11: call of event 1 at beta, request: unknown
      # order 11: waiting; 1 create RUNNING
  - {move: wait, for: 6m0s}
      # order 11: call of event 1 at beta, lookup: unknown
  - {move: status}
      # order 11: BROKEN T9/failure-not-named/lookup: the call of event 1 at beta keeps getting 500, but status has [{"beta" "Checking the outcome. beta returned an error. the lookup fails with handler_error"}]
