# A change of `delay` gives a time to a call that had none (order 2) and moves no other (order 1),
# and an operator can send either kind at once (orders 3 and 4).
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], delay: $.sendAt, impatient: true}
moves:
  - {move: write, what: placed, order: 1, event: 1, send_at: late}
  - {move: write, what: placed, order: 2, event: 1, send_at: zoneless}
  - {move: write, what: placed, order: 3, event: 1, send_at: missing}
  - {move: write, what: placed, order: 4, event: 1, send_at: late}
  - {move: act, what: send-now, order: 3, event: 1, at: alpha}
  - {move: act, what: send-now, order: 4, event: 1, at: alpha}
  - {move: edit, what: delay, at: alpha}
  - {move: act, what: retry, order: 2, event: 1, at: alpha}
  - {move: wait, for: 29m}
  - {move: edit, what: no-delay, at: alpha}
  - {move: wait, for: 2m}
