seed: 1016
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [returned], lookup: true, handler: true}
moves:
  - {move: break, what: disconnect, at: gamma}
  - {move: write, what: returned, order: 14, event: 4}
      # order 14: call of event 4 at gamma, request: unknown
      # order 14: waiting; 4 change RUNNING
  - {move: wait, for: 25h0m0s}
      # order 14: call of event 4 at gamma, lookup: unknown
      # order 14: needs-action; 4 change RUNNING (gamma parked: unresolved)
  - {move: act, what: retry, order: 14, event: 4, at: gamma}
      # order 14: call of event 4 at gamma, lookup: unknown
      # order 14: waiting; 4 change RUNNING
  - {move: wait, for: 35m0s}
      # order 14: call of event 4 at gamma, lookup: unknown
  - {move: status}
      # order 14: BROKEN T9/failure-not-named/lookup: the call of event 4 at gamma keeps getting disconnect, but status has [{"gamma" "Checking the outcome. gamma has not confirmed the request. the lookup fails with handler_error"}]
