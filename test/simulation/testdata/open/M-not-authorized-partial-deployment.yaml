# A rollback is applied in part. The voids stay active, and an edit no longer gets the authorization
# and the label that replace what they void.
seed: 5
recipe: change-order
moves:
  - {move: place, order: 5, event: 1}
      # order 5: the shop writes order.placed as event 1
      # order 5: call of event 1 at stock, POST /reservations: succeeded
      # order 5: call of event 1 at authorize, POST /payments: succeeded
      # order 5: call of event 1 at label, POST /labels: succeeded
      # order 5: Ebb publishes SagaCompleted for event 1
      # order 5: completed; 1 create COMPLETED
      # order 5: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: deploy, what: checkout}
      # Ebb applies [authorize label] and refuses [order]
  - {move: change, order: 5, event: 2}
      # order 5: the shop writes order.edited as event 2
      # order 5: call of event 2 at void-label, POST /labels/label_5_1/void: succeeded
      # order 5: call of event 2 at void-payment, POST /payments/pay_5_1/cancel: succeeded
      # order 5: Ebb publishes SagaCompleted for event 2
      # order 5: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 5: held 0, captured 0, refunded 0, labels [], reservations 1
      # order 5: BROKEN M/not-authorized: the order reads completed, owes 0 and is worth 7950, but the providers have held 0, captured 0, refunded 0, labels [], reservations 1
