# An undone order reads Completed once an operator records the call of another create, even one with
# a lower version.
seed: 13
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: placed, order: 3, event: 1}
  - {move: act, what: compensate, order: 3, event: 1}
  - {move: write, what: placed, order: 3, event: 2, version: lower}
  - {move: act, what: manual, order: 3, event: 2, at: alpha}
