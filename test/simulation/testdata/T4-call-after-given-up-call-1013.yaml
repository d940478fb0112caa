# A call parks if it runs after one that was given up, even if that call's event lacked its
# unique_by value.
seed: 1013
source: {unique_by: {placed: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed, edited], after: alpha}
  - {name: gamma, events: [shipped, placed], on_rejected: ignore}
moves:
  - {move: write, what: placed, order: 11, event: 7, lacks: ref}
  - {move: act, what: skip, order: 11, event: 7, at: beta}
  - {move: write, what: edited, order: 11, event: 9}
  - {move: act, what: skip, order: 11, event: 7, at: alpha}
