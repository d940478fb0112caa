seed: 16
source: {unique_by: {edited: $.ref, placed: $.ref, returned: $.ref, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [placed]}
moves:
  - {move: write, what: placed, order: 6, event: 3, lacks: ref}
      # order 6: needs-action; 3 create RUNNING (alpha parked: uncompared) (gamma parked: uncompared)
  - {move: act, what: skip, order: 6, event: 3, at: alpha}
      # order 6: needs-action; 3 create RUNNING (gamma parked: uncompared)
  - {move: act, what: manual, order: 6, event: 3, at: gamma}
      # order 6: completed; 3 create COMPLETED
      # order 6: BROKEN T2/given-up-reads-completed: the event is COMPLETED, but the call of event 3 at alpha was given up
