# An operator who has given up on a late parcel's capture can collect the money under a second row,
# and the order still reads Partly completed.
seed: 800912
example: checkout
moves:
  - {move: place, order: 6, event: 2}
  - {move: cancel, order: 6, event: 3}
  - {move: ship, what: late, order: 6, event: 4}
  - {move: act, what: skip, order: 6, event: 4, at: capture}
  - {move: deploy, what: partial-shipments}
  - {move: repeat, order: 6, event: 5, ref: 4}
  - {move: act, what: manual, order: 6, event: 5, at: capture}
