# A pivot event that follows an undone create parks all of its calls, and not only the pivot.
seed: 21
source: {}
destinations:
  - {name: alpha, events: [placed, edited]}
  - {name: delta, events: [edited], pivot: event}
moves:
  - {move: write, what: placed, order: 10, event: 1}
  - {move: act, what: compensate, order: 10, event: 1}
  - {move: write, what: edited, order: 10, event: 2}
