# The operator has collected the money for a parcel, and then undoes a second row for the same parcel.
# The customer has paid once for goods that have left, so nothing is written off.
seed: 4069728823
recipe: checkout
moves:
  - {move: place, order: 7, event: 1}
  - {move: act, what: cancel, order: 7, event: 1}
  - {move: ship, what: late, order: 7, event: 3}
  - {move: deploy, what: partial-shipments}
  - {move: act, what: retry, order: 7, event: 3, at: capture}
  - {move: repeat, order: 7, event: 5, ref: 3}
  - {move: act, what: manual, order: 7, event: 3, at: capture}
  - {move: act, what: compensate, order: 7, event: 5}
