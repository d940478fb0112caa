# Rejections beyond the limit of a compensation hold park, and releasing the hold undoes their
# orders.
seed: 1
source: {}
destinations:
  - {name: alpha, events: [placed], early_hold: true}
moves:
  - {move: break, what: reject, at: alpha}
  - {move: write, what: placed, order: 1, event: 1}
  - {move: write, what: placed, order: 2, event: 1}
  - {move: write, what: placed, order: 3, event: 1}
  - {move: release, at: alpha}
