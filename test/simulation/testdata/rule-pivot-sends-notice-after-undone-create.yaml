# An edit whose pivot has succeeded still sends its notice, although its create turns out to be an
# extra one and is undone.
seed: 1490797581
source: {}
destinations:
  - {name: alpha, events: [placed, edited], on_rejected: ignore, undo: none}
  - {name: beta, events: [shipped, edited], pivot: event}
moves:
  - {move: write, what: placed, order: 19, event: 1}
  - {move: write, what: edited, order: 19, event: 2}
  - {move: write, what: canceled, order: 19, event: 5}
  - {move: write, what: placed, order: 19, event: 6}
  - {move: act, what: cancel, order: 19, event: 1}
  - {move: write, what: placed, order: 19, event: 7}
  - {move: write, what: edited, order: 19, event: 8}
  - {move: act, what: keep, order: 19, event: 1}
