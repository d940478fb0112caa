seed: 2
source: {}
destinations:
  - {name: gamma, events: [edited, placed]}
moves:
  - {move: write, what: placed, order: 7, event: 1}
      # order 7: call of event 1 at gamma, request: succeeded
      # order 7: completed; 1 create COMPLETED
  - {move: write, what: canceled, order: 7, event: 5}
      # order 7: undo of event 1 at gamma, request: succeeded
      # order 7: undone; 1 create COMPENSATED
  - {move: answer, what: omit-field, order: 7, event: 6, at: gamma}
  - {move: write, what: placed, order: 7, event: 6}
      # order 7: call of event 6 at gamma, request: succeeded
      # order 7: completed; 1 create COMPENSATED; 6 create COMPLETED
  - {move: status}
      # order 7: BROKEN T9/broken-undo-not-named: the call of event 6 at gamma cannot be undone, but status does not say so
