# Actions by filter take the calls that have failed, and leave out a create that has followed its cancel.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed]}
moves:
  - {move: write, what: canceled, order: 1, event: 1}
  - {move: write, what: placed, order: 1, event: 2}
  - {move: break, what: unreachable, at: alpha}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: placed, order: 3, event: 1}
  - {move: wait, for: 25h}
  - {move: wait, for: 25h}
  - {move: repair, at: alpha}
  - {move: act-all, what: happened, at: alpha}
  - {move: act-all, what: retry, at: alpha}
  - {move: act-all, what: skip, at: alpha}
  - {move: act, what: compensate, order: 1, event: 2}
