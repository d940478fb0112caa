# An operator who has undone a late shipment can collect the money under a second row, and the order
# still reads Undone.
seed: 2081334962
example: checkout
moves:
  - {move: place, order: 6, event: 1}
  - {move: repeat, order: 6, event: 2, ref: 1}
  - {move: act, what: cancel, order: 6, event: 2}
  - {move: ship, what: late, order: 6, event: 3}
  - {move: act, what: compensate, order: 6, event: 3}
  - {move: deploy, what: partial-shipments}
  - {move: repeat, order: 6, event: 4, ref: 3}
  - {move: act, what: manual, order: 6, event: 4, at: capture}
