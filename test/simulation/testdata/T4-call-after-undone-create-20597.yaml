seed: 20597
source: {versioned: true, unique_by: {canceled: $.ref, edited: $.ref, placed: $.ref, returned: $.ref}}
destinations:
  - {name: alpha, events: [placed], pending: poll}
  - {name: gamma, events: [edited], after: alpha}
moves:
  - {move: write, what: placed, order: 27, event: 1, lacks: ref}
      # order 27: needs-action; 1 create RUNNING (alpha parked: uncompared)
  - {move: write, what: edited, order: 27, event: 2, version: same}
      # order 27: needs-action; 1 create RUNNING (alpha parked: uncompared); 2 change RUNNING
  - {move: answer, what: pend, order: 27, event: 3, at: alpha}
  - {move: write, what: placed, order: 27, event: 3, version: same}
      # order 27: call of event 3 at alpha, request: pending
      # order 27: needs-action; 1 create RUNNING (alpha parked: uncompared); 2 change RUNNING; 3 create RUNNING
  - {move: decide, what: reject, order: 27, event: 3, at: alpha}
  - {move: calm}
      # order 27: call of event 3 at alpha, poll: rejected
      # order 27: needs-action; 1 create RUNNING (alpha parked: uncompared); 2 change RUNNING; 3 create COMPENSATED
  - {move: act, what: manual, order: 27, event: 1, at: alpha}
      # order 27: call of event 2 at gamma, request: succeeded
      # order 27: completed; 1 create COMPLETED; 2 change COMPLETED; 3 create COMPENSATED
      # order 27: BROKEN T4/call-after-undone-create: the call of event 2 at gamma was sent after event 3 was undone
