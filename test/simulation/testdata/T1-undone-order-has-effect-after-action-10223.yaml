# A canceled order reads Partly undone if an operator then sends its extra create, whose pivot keeps
# those calls in effect.
seed: 10223
source: {versioned: true, keep_after_pivot: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed]}
  - {name: sigma, events: [placed], from: beta, pivot: "true"}
moves:
  - {move: pause, at: beta}
  - {move: write, what: placed, order: 29, event: 1}
  - {move: write, what: placed, order: 29, event: 2, version: same}
  - {move: act, what: retry, order: 29, event: 2, at: sigma}
  - {move: write, what: canceled, order: 29, event: 3}
  - {move: act, what: retry, order: 29, event: 2}
  - {move: resume, at: beta}
  - {move: act, what: skip, order: 29, event: 2, at: alpha}
