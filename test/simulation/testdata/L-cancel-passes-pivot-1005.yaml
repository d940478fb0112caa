# A pivot that is the cancel's own call does not protect a create that arrives after that cancel.
seed: 1005
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [canceled], pivot: "true"}
moves:
  - {move: write, what: canceled, order: 30, event: 1}
  - {move: write, what: placed, order: 30, event: 2, version: same}
