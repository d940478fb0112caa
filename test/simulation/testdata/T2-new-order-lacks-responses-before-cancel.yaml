# An event of an order that was placed again does not read a response from before the cancel, even if that create parks afterward.
seed: 3254744681
source: {}
destinations:
  - {name: alpha, events: [placed], on_rejected: ignore}
  - {name: beta, events: [edited]}
  - {name: gamma, events: [shipped], from: beta, if_from: true}
  - {name: delta, events: [edited], pivot: event}
moves:
  - {move: write, what: placed, order: 22, event: 1}
  - {move: write, what: edited, order: 22, event: 2}
  - {move: write, what: canceled, order: 22, event: 4}
  - {move: write, what: placed, order: 22, event: 5}
  - {move: write, what: shipped, order: 22, event: 6}
  - {move: write, what: canceled, order: 22, event: 7}
