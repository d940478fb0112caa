# A cancel's own call waits while the cancel waits for a pivot, and then parks instead of reading
# the response of the undone create.
seed: 10
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [canceled], from: alpha, on_rejected: park}
  - {name: delta, events: [returned], on_rejected: ignore, pivot: "true"}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: answer, what: reject, order: 1, event: 2, at: delta}
  - {move: delay, order: 1, event: 2, at: delta}
  - {move: write, what: returned, order: 1, event: 2}
  - {move: write, what: canceled, order: 1, event: 3}
