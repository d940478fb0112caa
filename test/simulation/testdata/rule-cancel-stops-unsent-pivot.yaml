# The pivot is due, but its destination is paused until the cancel has arrived. It is never sent.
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
