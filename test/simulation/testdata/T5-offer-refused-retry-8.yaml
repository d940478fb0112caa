# Ebb does not offer to send an extra create that a create with a higher version has superseded.
seed: 8
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 29, event: 1}
  - {move: write, what: placed, order: 29, event: 3, version: lower}
  - {move: act, what: retry, order: 29, event: 3}
