# Ebb does not offer to record a superseded call of a second create while the first create stands.
seed: 900571
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed, edited]}
  - {name: beta, events: [placed]}
  - {name: gamma, events: [shipped]}
  - {name: kappa, events: [placed, canceled], from: gamma}
moves:
  - {move: write, what: placed, order: 10, event: 1}
  - {move: write, what: edited, order: 10, event: 2}
  - {move: write, what: placed, order: 10, event: 4, version: same}
  - {move: act, what: manual, order: 10, event: 4, at: alpha}
