# In a source without created_by, has(from.alpha) does not see an earlier event's call, so the later
# event completes without its own.
seed: 30461
source: {no_lifecycle: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [shipped, placed], from: alpha, if_from: true}
moves:
  - {move: write, what: placed, order: 3, event: 1}
  - {move: write, what: shipped, order: 3, event: 8}
