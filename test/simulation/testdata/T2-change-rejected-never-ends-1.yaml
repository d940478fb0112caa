seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed, shipped]}
moves:
  - {move: answer, what: reject, order: 9, event: 2, at: alpha}
  - {move: write, what: shipped, order: 9, event: 2}
      # order 9: call of event 2 at alpha, request: rejected
      # order 9: change-undone; 2 change COMPENSATED
  - {move: write, what: shipped, order: 9, event: 3}
      # order 9: call of event 3 at alpha, request: succeeded
      # order 9: change-undone; 2 change COMPENSATED; 3 change COMPLETED
      # order 9: BROKEN T2/change-undone-never-ends: a later event has made up for event 2
