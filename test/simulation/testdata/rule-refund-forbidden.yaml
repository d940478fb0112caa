# `ebb status` names an undo that keeps getting a 403, even after a call has succeeded and during a
# pause.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: break, what: "403", at: alpha, undo: true}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: canceled, order: 1, event: 2}
  - {move: wait, for: 6m}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: status}
  - {move: pause, at: alpha}
  - {move: status}
