# An edit that overtakes the create of a second attempt counts as a repeat only until that create
# arrives, and then parks for an operator.
seed: 1
source: {versioned: true, unique_by: {edited: once, placed: $.ref}}
destinations:
  - {name: alpha, events: [placed]}
  - {name: beta, events: [edited]}
moves:
  - {move: answer, what: reject, order: 1, event: 1, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: edited, order: 1, event: 2}
  - {move: write, what: edited, order: 1, event: 3}
  - {move: write, what: placed, order: 1, event: 4, version: lower}
  - {move: act, what: retry, order: 1, event: 3, at: beta}
