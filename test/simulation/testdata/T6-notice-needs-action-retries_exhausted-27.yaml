seed: 27
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [canceled, shipped], on_rejected: ignore, undo: none}
moves:
  - {move: break, what: unreachable, order: 26, at: gamma}
  - {move: write, what: shipped, order: 26, event: 2}
      # order 26: call of event 2 at gamma, request: not_sent
      # order 26: waiting; 2 change RUNNING
  - {move: wait, for: 25h0m0s}
      # order 26: call of event 2 at gamma, request: not_sent
      # order 26: needs-action; 2 change RUNNING (gamma parked: retries_exhausted)
      # order 26: BROKEN T6/notice-needs-action/retries_exhausted: the call of event 2 at gamma is a notice, but waits for an operator
