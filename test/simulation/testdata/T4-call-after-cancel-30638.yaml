# An event still runs after an operator undoes one of two creates with the same version, because it
# belongs to the other.
seed: 30638
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed, shipped], pivot: "true"}
moves:
  - {move: stall, at: alpha}
  - {move: write, what: placed, order: 13, event: 1}
  - {move: write, what: placed, order: 13, event: 2, version: same}
  - {move: act, what: skip, order: 13, event: 1, at: alpha}
  - {move: write, what: canceled, order: 13, event: 4, version: lower}
  - {move: write, what: shipped, order: 13, event: 5}
  - {move: calm}
  - {move: act, what: compensate, order: 13, event: 2}
