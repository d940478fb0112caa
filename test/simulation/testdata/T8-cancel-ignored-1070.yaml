# A cancel that names a skipped extra create also undoes the first create, which has the same
# version.
seed: 1070
source: {versioned: true, unique_by: {canceled: $.ref, edited: once, placed: $.ref, returned: $.ref, shipped: once}}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 29, event: 1}
  - {move: write, what: placed, order: 29, event: 2, version: same}
  - {move: act, what: skip, order: 29, event: 2, at: alpha}
  - {move: write, what: canceled, order: 29, event: 4, ref: 2}
  - {move: calm}
