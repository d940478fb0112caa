seed: 27
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: delta, events: [shipped], pivot: event}
moves:
  - {move: write, what: placed, order: 22, event: 1}
      # order 22: call of event 1 at alpha, request: succeeded
      # order 22: completed; 1 create COMPLETED
  - {move: write, what: shipped, order: 22, event: 2, version: same}
      # order 22: call of event 2 at delta, request: succeeded
      # order 22: completed; 1 create COMPLETED; 2 change COMPLETED
  - {move: write, what: canceled, order: 22, event: 3}
      # order 22: undo of event 1 at alpha, request: succeeded
      # order 22: needs-action; 1 create COMPENSATED; 2 change COMPLETED
      # order 22: BROKEN L/cancel-passes-pivot-event: event 1 was canceled despite event 2
