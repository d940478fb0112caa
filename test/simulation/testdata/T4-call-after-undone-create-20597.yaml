# An event still runs after one of two creates with the same version is rejected, because it belongs
# to the other.
seed: 20597
source: {versioned: true, unique_by: {canceled: $.ref, edited: $.ref, placed: $.ref, returned: $.ref}}
destinations:
  - {name: alpha, events: [placed], pending: poll}
  - {name: gamma, events: [edited], after: alpha}
moves:
  - {move: write, what: placed, order: 27, event: 1, lacks: ref}
  - {move: write, what: edited, order: 27, event: 2, version: same}
  - {move: answer, what: pend, order: 27, event: 3, at: alpha}
  - {move: write, what: placed, order: 27, event: 3, version: same}
  - {move: decide, what: reject, order: 27, event: 3, at: alpha}
  - {move: calm}
  - {move: act, what: manual, order: 27, event: 1, at: alpha}
