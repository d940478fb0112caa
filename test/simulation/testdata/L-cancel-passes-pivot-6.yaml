# Undoing an extra create does not undo the order that an operator has kept after its pivot event.
seed: 6
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: gamma, events: [edited], pivot: event}
moves:
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: edited, order: 1, event: 2}
  - {move: write, what: canceled, order: 1, event: 5}
  - {move: write, what: placed, order: 1, event: 6}
  - {move: write, what: edited, order: 1, event: 7}
  - {move: act, what: cancel, order: 1, event: 1}
  - {move: act, what: keep, order: 1, event: 1}
  - {move: act, what: compensate, order: 1, event: 6}
