# An order reads Completed if its first create is kept, although an operator's cancel has undone the
# second.
seed: 6
source: {}
destinations:
  - {name: alpha, events: [placed], pivot: "true"}
moves:
  - {move: write, what: placed, order: 3, event: 1}
  - {move: write, what: canceled, order: 3, event: 2}
  - {move: write, what: placed, order: 3, event: 3}
  - {move: act, what: cancel, order: 3, event: 1}
  - {move: act, what: keep, order: 3, event: 1}
