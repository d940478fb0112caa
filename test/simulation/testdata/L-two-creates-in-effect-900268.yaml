# A create that reuses the version of one being undone parks where the first was sent, and runs at
# the other destination.
seed: 900268
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed]}
moves:
  - {move: pause, at: beta}
  - {move: answer, what: "429", order: 16, event: 1, at: alpha, undo: true}
  - {move: write, what: placed, order: 16, event: 1}
  - {move: act, what: cancel, order: 16, event: 1}
  - {move: write, what: placed, order: 16, event: 2, version: same}
  - {move: resume, at: beta}
