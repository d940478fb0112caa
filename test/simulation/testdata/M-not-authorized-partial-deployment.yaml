# A rollback that lacks the files of the voids is held back as a whole, so an edit still replaces
# the authorization and the label that it voids.
seed: 5
example: change-order
moves:
  - {move: place, order: 5, event: 1}
  - {move: deploy, what: checkout}
  - {move: change, order: 5, event: 2}
