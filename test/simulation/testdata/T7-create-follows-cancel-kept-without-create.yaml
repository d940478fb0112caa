# If a pivot has kept an order before its create arrived, a second create parks instead of waiting
# forever.
seed: 1978562360
source: {versioned: true, keep_after_pivot: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [edited], pivot: "true"}
moves:
  - {move: write, what: edited, order: 12, event: 1}
  - {move: write, what: canceled, order: 12, event: 2, version: same}
  - {move: write, what: placed, order: 12, event: 3, version: same}
  - {move: write, what: placed, order: 12, event: 4}
  - {move: calm}
