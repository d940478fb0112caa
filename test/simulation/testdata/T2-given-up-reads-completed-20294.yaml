seed: 20294
source: {unique_by: {edited: $.ref, placed: $.ref, returned: $.ref, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [placed]}
  - {name: delta, events: [placed]}
moves:
  - {move: write, what: placed, order: 1, event: 1, lacks: ref}
      # order 1: needs-action; 1 create RUNNING (alpha parked: uncompared) (delta parked: uncompared) (gamma parked: uncompared)
  - {move: act, what: skip, order: 1, event: 1, at: delta}
      # order 1: needs-action; 1 create RUNNING (alpha parked: uncompared) (gamma parked: uncompared)
  - {move: act, what: retry, order: 1, event: 1, at: gamma}
      # order 1: call of event 1 at gamma, request: succeeded
      # order 1: needs-action; 1 create RUNNING (alpha parked: uncompared)
  - {move: act, what: not-needed, order: 1, event: 1, at: delta}
  - {move: act, what: skip, order: 1, event: 1}
      # order 1: partly-completed; 1 create PARTIALLY_COMPLETED
      # order 1: BROKEN T2/given-up-reads-completed: the event is PARTIALLY_COMPLETED, but the call of event 1 at delta was given up
