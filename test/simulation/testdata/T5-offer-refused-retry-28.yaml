seed: 28
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: answer, what: new-word, order: 9, event: 1, at: alpha}
  - {move: write, what: placed, order: 9, event: 1}
      # order 9: call of event 1 at alpha, request: unmatched
      # order 9: needs-action; 1 create RUNNING (alpha parked: unmatched)
  - {move: act, what: retry, order: 9, event: 1, at: alpha}
      # order 9: BROKEN T5/offer-refused/retry: Ebb refuses what it has offered: action not allowed: alpha: no result rule matches the stored response, and the step is in doubt, and its destination is not idempotent or its idempotency window has passed
