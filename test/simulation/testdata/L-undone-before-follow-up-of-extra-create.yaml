# A parked extra create does not protect a later event that has already built on the first create.
seed: 2950292453
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [returned], from: alpha}
moves:
  - {move: write, what: placed, order: 13, event: 1}
  - {move: write, what: placed, order: 13, event: 2}
  - {move: write, what: returned, order: 13, event: 3, version: same}
  - {move: write, what: canceled, order: 13, event: 4, version: lower}
