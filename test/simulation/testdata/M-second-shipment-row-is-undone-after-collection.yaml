# Once an operator has collected the money for a late parcel, undoing a second row for that parcel
# refunds nothing.
seed: 4069728823
example: checkout
moves:
  - {move: place, order: 7, event: 1}
  - {move: act, what: cancel, order: 7, event: 1}
  - {move: ship, what: late, order: 7, event: 3}
  - {move: deploy, what: partial-shipments}
  - {move: act, what: retry, order: 7, event: 3, at: capture}
  - {move: repeat, order: 7, event: 5, ref: 3}
  - {move: act, what: manual, order: 7, event: 3, at: capture}
  - {move: act, what: compensate, order: 7, event: 5}
