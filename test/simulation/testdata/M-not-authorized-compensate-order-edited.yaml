# Undoing an edit voids the new authorization and label. The edit has voided the old ones, so the
# order has neither, and reads Completed.
seed: 17
recipe: change-order
moves:
  - {move: place, order: 2, event: 1}
      # order 2: the shop writes order.placed as event 1
      # order 2: call of event 1 at stock, POST /reservations: succeeded
      # order 2: call of event 1 at authorize, POST /payments: succeeded
      # order 2: call of event 1 at label, POST /labels: succeeded
      # order 2: Ebb publishes SagaCompleted for event 1
      # order 2: completed; 1 create COMPLETED
      # order 2: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: change, order: 2, event: 2}
      # order 2: the shop writes order.edited as event 2
      # order 2: call of event 2 at authorize, POST /payments: succeeded
      # order 2: call of event 2 at label, POST /labels: succeeded
      # order 2: call of event 2 at void-label, POST /labels/label_2_1/void: succeeded
      # order 2: call of event 2 at void-payment, POST /payments/pay_2_1/cancel: succeeded
      # order 2: Ebb publishes SagaCompleted for event 2
      # order 2: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 2: held 7950, captured 0, refunded 0, labels [CH], reservations 1
  - {move: act, what: compensate, order: 2, event: 2}
      # order 2: undo of event 2 at label, POST /labels/label_2_2/void: succeeded
      # order 2: undo of event 2 at authorize, POST /payments/pay_2_2/cancel: succeeded
      # order 2: Ebb publishes SagaCompensated for event 2
      # order 2: completed; 1 create COMPLETED; 2 change COMPENSATED
      # order 2: held 0, captured 0, refunded 0, labels [], reservations 1
      # order 2: BROKEN M/not-authorized: the order reads completed, owes 0 and is worth 5450, but the providers have held 0, captured 0, refunded 0, labels [], reservations 1
