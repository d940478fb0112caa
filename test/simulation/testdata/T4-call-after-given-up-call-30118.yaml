# A call that has parked behind a given-up call runs once a late event has succeeded at that
# destination.
seed: 30118
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed, edited], pending: poll}
  - {name: beta, events: [canceled], after: alpha}
  - {name: gamma, events: [placed], on_rejected: park, pivot: "true"}
moves:
  - {move: answer, what: pend, order: 17, event: 1, at: alpha}
  - {move: write, what: placed, order: 17, event: 1}
  - {move: write, what: canceled, order: 17, event: 2}
  - {move: act, what: skip, order: 17, event: 1, at: alpha}
  - {move: write, what: edited, order: 17, event: 6, version: same}
