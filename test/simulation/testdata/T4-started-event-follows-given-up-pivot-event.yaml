# If a started event waits for a pivot event of an undone order, giving up that pivot event parks
# the started event's unsent pivot.
seed: 24990838
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited], pivot: event}
  - {name: gamma, events: [returned], pivot: "true"}
  - {name: delta, events: [placed, returned]}
moves:
  - {move: answer, what: lose-response, order: 2, event: 1, at: alpha}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: edited, order: 2, event: 2}
  - {move: write, what: returned, order: 2, event: 3}
  - {move: act, what: compensate, order: 2, event: 1}
  - {move: write, what: canceled, order: 2, event: 4}
  - {move: act, what: happened, order: 2, event: 1, at: alpha}
  - {move: act, what: skip, order: 2, event: 2, at: beta}
