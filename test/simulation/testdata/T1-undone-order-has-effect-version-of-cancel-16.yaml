# A cancel undoes an extra create that an operator has sent, even if it has the same version as the
# cancel.
seed: 16
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 29, event: 2}
  - {move: write, what: placed, order: 29, event: 4}
  - {move: act, what: retry, order: 29, event: 4}
  - {move: write, what: canceled, order: 29, event: 5, version: same}
