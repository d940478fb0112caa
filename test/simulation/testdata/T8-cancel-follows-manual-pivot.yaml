# An order is kept if an operator has recorded its pivot before the cancel was written, and a later
# edit of the delay changes nothing.
seed: 24990768
source: {keep_after_pivot: true}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [shipped], pivot: "true", delay: $.sendAt}
moves:
  - {move: write, what: shipped, order: 10, event: 2, send_at: missing}
  - {move: act, what: manual, order: 10, event: 2, at: beta}
  - {move: write, what: canceled, order: 10, event: 3}
  - {move: edit, what: delay, at: beta}
  - {move: calm}
