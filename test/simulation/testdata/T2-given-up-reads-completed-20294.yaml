# Skipping a whole event gives up only its parked calls, and not one that an operator has recorded
# as no longer needed.
seed: 20294
source: {unique_by: {edited: $.ref, placed: $.ref, returned: $.ref, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [placed]}
  - {name: delta, events: [placed]}
moves:
  - {move: write, what: placed, order: 1, event: 1, lacks: ref}
  - {move: act, what: skip, order: 1, event: 1, at: delta}
  - {move: act, what: retry, order: 1, event: 1, at: gamma}
  - {move: act, what: not-needed, order: 1, event: 1, at: delta}
  - {move: act, what: skip, order: 1, event: 1}
