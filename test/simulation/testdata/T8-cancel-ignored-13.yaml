seed: 13
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 14, event: 1}
      # order 14: call of event 1 at alpha, request: succeeded
      # order 14: completed; 1 create COMPLETED
  - {move: write, what: canceled, order: 14, event: 3, version: same}
  - {move: calm}
      # order 14: BROKEN T8/cancel-ignored: event 1 is neither undone nor kept after event 3
