# A call in doubt parks instead of being resent once the API has forgotten its key.
seed: 180
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: delta, events: [shipped, edited], on_rejected: park, idempotent: window}
  - {name: sigma, events: [edited], on_rejected: ignore, impatient: true}
moves:
  - {move: break, what: disconnect, at: delta}
  - {move: break, what: disconnect, order: 19, at: sigma}
  - {move: write, what: edited, order: 19, event: 2}
  - {move: wait, for: 35m0s}
  - {move: wait, for: 35m0s}
  - {move: status}
