# A cancel does not erase a fee that has parked, although it voids the authorization that the fee reads.
seed: 1
example: fees
moves:
  - {move: place, order: 1, event: 1}
  - {move: answer, what: reject, order: 1, event: 2, at: fee}
  - {move: fee, order: 1, event: 2}
  - {move: act, what: rejected, order: 1, event: 2, at: fee}
  - {move: cancel, order: 1, event: 3}
  - {move: act, what: manual, order: 1, event: 2, at: fee}
