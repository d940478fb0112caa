# A rollback is applied in part. The voids stay active, and an edit no longer gets the authorization
# and the label that replace what they void.
seed: 5
recipe: change-order
moves:
  - {move: place, order: 5, event: 1}
  - {move: deploy, what: checkout}
  - {move: change, order: 5, event: 2}
