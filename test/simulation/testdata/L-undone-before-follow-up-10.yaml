# An event that has read the create's response is undone before the create, even if the cancel has a
# lower version than that event.
seed: 10
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], from: alpha}
moves:
  - {move: write, what: placed, order: 17, event: 1}
  - {move: write, what: shipped, order: 17, event: 2}
  - {move: write, what: canceled, order: 17, event: 3, version: lower}
