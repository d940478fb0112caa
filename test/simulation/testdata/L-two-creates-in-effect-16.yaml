# Ebb does not offer to record a call of a second create that has parked after a cancel, while the
# first create is still running.
seed: 16
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed]}
moves:
  - {move: break, what: "500", at: beta}
  - {move: write, what: placed, order: 16, event: 1}
  - {move: write, what: canceled, order: 16, event: 2, version: lower}
  - {move: write, what: placed, order: 16, event: 3}
  - {move: act, what: manual, order: 16, event: 3, at: beta}
