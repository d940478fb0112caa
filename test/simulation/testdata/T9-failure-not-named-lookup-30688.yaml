seed: 30688
source: {}
destinations:
  - {name: alpha, events: [placed], lookup: true}
moves:
  - {move: answer, what: new-word, order: 10, event: 1, at: alpha}
  - {move: write, what: placed, order: 10, event: 1}
      # order 10: call of event 1 at alpha, request: unmatched
      # order 10: waiting; 1 create RUNNING
  - {move: break, what: disconnect, at: alpha}
  - {move: wait, for: 2h0m0s}
      # order 10: call of event 1 at alpha, lookup: unknown
  - {move: wait, for: 6m0s}
      # order 10: call of event 1 at alpha, lookup: unknown
  - {move: status}
      # order 10: BROKEN T9/failure-not-named/lookup: the call of event 1 at alpha keeps getting disconnect, but status has [{"alpha" "Checking the outcome. alpha returned 200 OK. the lookup fails with unmatched"}]
