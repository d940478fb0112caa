seed: 30638
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed, shipped], pivot: "true"}
moves:
  - {move: stall, at: alpha}
  - {move: write, what: placed, order: 13, event: 1}
      # order 13: in-progress; 1 create RUNNING
  - {move: write, what: placed, order: 13, event: 2, version: same}
      # order 13: in-progress; 1 create RUNNING; 2 create RUNNING
  - {move: act, what: skip, order: 13, event: 1, at: alpha}
  - {move: write, what: canceled, order: 13, event: 4, version: lower}
  - {move: write, what: shipped, order: 13, event: 5}
      # order 13: in-progress; 1 create RUNNING; 2 create RUNNING; 5 change RUNNING
  - {move: calm}
      # order 13: needs-action; 1 create RUNNING; 2 create RUNNING (alpha parked: canceled_first); 5 change RUNNING
  - {move: act, what: compensate, order: 13, event: 2}
      # order 13: call of event 5 at alpha, request: succeeded
      # order 13: partly-completed; 1 create PARTIALLY_COMPLETED; 2 create COMPENSATED; 5 change COMPLETED
      # order 13: BROKEN T4/call-after-cancel: the call of event 5 at alpha was sent after event 2 was undone
