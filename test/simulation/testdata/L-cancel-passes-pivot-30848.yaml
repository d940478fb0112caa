# A pivot that an operator has recorded for an extra create protects the first create from a cancel
# too.
seed: 30848
source: {versioned: true}
destinations:
  - {name: beta, events: [placed], unwanted: when, pivot: "true"}
moves:
  - {move: write, what: placed, order: 10, event: 1, unwanted: beta}
  - {move: write, what: placed, order: 10, event: 2, version: same}
  - {move: act, what: manual, order: 10, event: 2, at: beta}
  - {move: write, what: canceled, order: 10, event: 5}
