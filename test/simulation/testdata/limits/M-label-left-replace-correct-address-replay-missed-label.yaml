# The operator backfills order.placed to a destination that also gets the order's label.requested.
# Ebb cannot know that both buy the same label.
seed: 7
recipe: correct-address
moves:
  - {move: pause, at: stock}
  - {move: place, order: 9, event: 3}
      # order 9: the shop writes order.placed as event 3
      # order 9: the shop writes label.requested as event 4
      # order 9: waiting; 3 create RUNNING; 4 change RUNNING
      # order 9: held 0, captured 0, refunded 0, labels [], reservations 0
  - {move: deploy, what: checkout}
      # Ebb applies [order label] and refuses []
  - {move: replay, what: missed, order: 9, at: label}
  - {move: resume, at: stock}
      # order 9: call of event 3 at stock, POST /reservations: succeeded
      # order 9: call of event 3 at authorize, POST /payments: succeeded
      # order 9: call of event 3 at label, POST /labels: succeeded
      # order 9: Ebb publishes SagaCompleted for event 3
      # order 9: call of event 4 at label, POST /labels: succeeded
      # order 9: Ebb publishes SagaCompleted for event 4
      # order 9: completed; 3 create COMPLETED; 4 change COMPLETED
      # order 9: held 5450, captured 0, refunded 0, labels [DE DE], reservations 1
      # order 9: BROKEN M/label-left: the order reads completed, owes 0 and is worth 5450, but the providers have held 5450, captured 0, refunded 0, labels [DE DE], reservations 1
