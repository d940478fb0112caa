seed: 8
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 29, event: 1}
      # order 29: call of event 1 at alpha, request: succeeded
      # order 29: completed; 1 create COMPLETED
  - {move: write, what: placed, order: 29, event: 3, version: lower}
      # order 29: needs-action; 1 create COMPLETED; 3 extra_create RUNNING (alpha parked: extra_create)
  - {move: act, what: retry, order: 29, event: 3}
      # order 29: BROKEN T5/offer-refused/retry: Ebb refuses what it has offered: action not allowed: alpha: step is superseded by a later event
