seed: 1070
source: {versioned: true, unique_by: {canceled: $.ref, edited: once, placed: $.ref, returned: $.ref, shipped: once}}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 29, event: 1}
      # order 29: call of event 1 at alpha, request: succeeded
      # order 29: completed; 1 create COMPLETED
  - {move: write, what: placed, order: 29, event: 2, version: same}
      # order 29: needs-action; 1 create COMPLETED; 2 extra_create RUNNING (alpha parked: extra_create)
  - {move: act, what: skip, order: 29, event: 2, at: alpha}
      # order 29: completed; 1 create COMPLETED; 2 extra_create COMPLETED
  - {move: write, what: canceled, order: 29, event: 4, ref: 2}
  - {move: calm}
      # order 29: BROKEN T8/cancel-ignored: event 1 is neither undone nor kept after event 4
