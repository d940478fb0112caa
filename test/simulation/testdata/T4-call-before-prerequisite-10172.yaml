seed: 10172
source: {}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [returned], after: alpha}
moves:
  - {move: answer, what: reject, order: 18, event: 1, at: alpha}
  - {move: crash, order: 18, event: 1, at: alpha}
  - {move: write, what: placed, order: 18, event: 1, unwanted: alpha}
      # order 18: call of event 1 at alpha, request: rejected crash
      # order 18: in-progress; 1 create RUNNING
  - {move: wait, for: 25h0m0s}
      # order 18: needs-action; 1 create RUNNING (alpha parked: unsafe_to_resend)
  - {move: write, what: returned, order: 18, event: 2}
      # order 18: needs-action; 1 create RUNNING (alpha parked: unsafe_to_resend); 2 change RUNNING
  - {move: edit, what: when, at: alpha}
  - {move: act, what: not-happened, order: 18, event: 1, at: alpha}
      # order 18: call of event 2 at beta, request: succeeded
      # order 18: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 18: BROKEN T4/call-before-prerequisite: the call of event 2 at beta was sent before the call of event 1 at alpha was done
