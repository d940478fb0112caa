# If a rejection was lost and an operator says only that the call had no effect, a new condition can
# skip that call, and the call after it runs.
seed: 10172
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [returned], after: alpha}
moves:
  - {move: answer, what: reject, order: 18, event: 1, at: alpha}
  - {move: crash, order: 18, event: 1, at: alpha}
  - {move: write, what: placed, order: 18, event: 1, unwanted: alpha}
  - {move: wait, for: 25h0m0s}
  - {move: write, what: returned, order: 18, event: 2}
  - {move: edit, what: when, at: alpha}
  - {move: choose, what: new, at: alpha}
  - {move: act, what: not-happened, order: 18, event: 1, at: alpha}
