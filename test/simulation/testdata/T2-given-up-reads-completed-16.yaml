# An event that lacks its unique_by value is Partly completed if an operator skips one of its calls
# and records the other.
seed: 16
source: {unique_by: {edited: $.ref, placed: $.ref, returned: $.ref, shipped: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [placed]}
moves:
  - {move: write, what: placed, order: 6, event: 3, lacks: ref}
  - {move: act, what: skip, order: 6, event: 3, at: alpha}
  - {move: act, what: manual, order: 6, event: 3, at: gamma}
