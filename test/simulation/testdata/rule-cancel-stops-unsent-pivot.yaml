# A cancel stops a pivot that is due but has not been sent, because its destination is paused.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [placed], after: alpha, pivot: "true"}
moves:
  - {move: pause, at: beta}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: resume, at: beta}
