# Two attempts share the decision about a cancel, so an operator who undoes one undoes both, along
# with their unsent pivot event.
seed: 3406909207
source: {versioned: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [returned], pivot: event}
moves:
  - {move: write, what: canceled, order: 29, event: 4}
  - {move: write, what: placed, order: 29, event: 5}
  - {move: write, what: placed, order: 29, event: 6, version: same}
  - {move: write, what: returned, order: 29, event: 8}
  - {move: write, what: canceled, order: 29, event: 9}
  - {move: act, what: compensate, order: 29, event: 6}
