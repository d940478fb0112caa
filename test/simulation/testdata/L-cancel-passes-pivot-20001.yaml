seed: 20001
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped, edited], pivot: "true"}
moves:
  - {move: write, what: edited, order: 4, event: 1}
      # order 4: call of event 1 at beta, request: succeeded
      # order 4: completed; 1 change COMPLETED
  - {move: write, what: canceled, order: 4, event: 2, version: lower}
  - {move: write, what: placed, order: 4, event: 3, version: lower}
      # order 4: partly-undone; 1 change COMPLETED; 3 create COMPENSATED
      # order 4: BROKEN L/cancel-passes-pivot: event 3 was canceled despite the call of event 1 at beta
