# An event that is left with an owed call ends as undone, and not as completed, if one of its other calls has been undone.
seed: 2
source: {}
destinations:
  - {name: alpha, events: [placed], pivot: "true"}
  - {name: beta, events: [canceled], from: alpha}
  - {name: gamma, events: [placed, canceled], after: beta, on_rejected: park, undo: none}
moves:
  - {move: write, what: placed, order: 3, event: 1}
  - {move: stall, at: gamma}
  - {move: write, what: canceled, order: 3, event: 3}
  - {move: act, what: compensate, order: 3, event: 1}
  - {move: act, what: manual, order: 3, event: 3, at: gamma}
