seed: 31
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [edited, placed], pivot: "true"}
moves:
  - {move: pause, at: alpha}
  - {move: answer, what: reject, order: 20, event: 1, at: alpha}
  - {move: write, what: placed, order: 20, event: 1, unwanted: alpha}
      # order 20: call of event 1 at gamma, request: succeeded
      # order 20: waiting; 1 create RUNNING
  - {move: resume, at: alpha}
      # order 20: call of event 1 at alpha, request: rejected
      # order 20: needs-action; 1 create RUNNING (alpha parked: rejected)
  - {move: edit, what: when, at: alpha}
  - {move: act, what: retry, order: 20, event: 1, at: alpha}
      # order 20: completed; 1 create COMPLETED
      # order 20: BROKEN T2/rejected-reads-completed: the event is COMPLETED, but the call of event 1 at alpha was rejected
