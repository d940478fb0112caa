# A rollback is applied in part. The void of the old label stays active, and an edit no longer buys
# a new one.
seed: 17
recipe: change-order
moves:
  - {move: deploy, what: checkout}
      # Ebb applies [authorize label] and refuses [order]
  - {move: place, order: 10, event: 2}
      # order 10: the shop writes order.placed as event 2
      # order 10: call of event 2 at stock, POST /reservations: succeeded
      # order 10: call of event 2 at authorize, POST /payments: succeeded
      # order 10: call of event 2 at label, POST /labels: succeeded
      # order 10: Ebb publishes SagaCompleted for event 2
      # order 10: completed; 2 create COMPLETED
      # order 10: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: change, what: only-address, order: 10, event: 4}
      # order 10: the shop writes order.edited as event 4
      # order 10: call of event 4 at void-label, POST /labels/label_10_1/void: succeeded
      # order 10: Ebb publishes SagaCompleted for event 4
      # order 10: completed; 2 create COMPLETED; 4 change COMPLETED
      # order 10: held 5450, captured 0, refunded 0, labels [], reservations 1
      # order 10: BROKEN M/label-missing: the order reads completed, owes 0 and is worth 5450, but the providers have held 5450, captured 0, refunded 0, labels [], reservations 1
