# Undoing an edit can let a waiting cancel undo the whole order, because the pivot behind the edit
# turns out to have a false condition.
seed: 3635806089
source: {}
destinations:
  - {name: alpha, events: [placed, edited], idempotent: "true"}
  - {name: beta, events: [shipped], pivot: "true"}
moves:
  - {move: write, what: placed, order: 7, event: 1}
  - {move: answer, what: lose-response, order: 7, event: 2, at: alpha}
  - {move: answer, what: lose-response, order: 7, event: 2, at: alpha}
  - {move: write, what: edited, order: 7, event: 2}
  - {move: write, what: shipped, order: 7, event: 3, unwanted: beta}
  - {move: wait, for: 25h0m0s}
  - {move: write, what: canceled, order: 7, event: 4}
  - {move: edit, what: when, at: beta}
  - {move: choose, what: new, at: beta}
  - {move: act, what: compensate, order: 7, event: 2}
