# Undoing an edit of the address voids the new label. The edit has voided the old one, so the order
# has none, and reads Completed.
seed: 69
recipe: change-order
moves:
  - {move: place, order: 12, event: 1}
      # order 12: the shop writes order.placed as event 1
      # order 12: call of event 1 at stock, POST /reservations: succeeded
      # order 12: call of event 1 at authorize, POST /payments: succeeded
      # order 12: call of event 1 at label, POST /labels: succeeded
      # order 12: Ebb publishes SagaCompleted for event 1
      # order 12: completed; 1 create COMPLETED
      # order 12: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: change, what: only-address, order: 12, event: 3}
      # order 12: the shop writes order.edited as event 3
      # order 12: call of event 3 at label, POST /labels: succeeded
      # order 12: call of event 3 at void-label, POST /labels/label_12_1/void: succeeded
      # order 12: Ebb publishes SagaCompleted for event 3
      # order 12: completed; 1 create COMPLETED; 3 change COMPLETED
      # order 12: held 5450, captured 0, refunded 0, labels [CH], reservations 1
  - {move: act, what: compensate, order: 12, event: 3}
      # order 12: undo of event 3 at label, POST /labels/label_12_2/void: succeeded
      # order 12: Ebb publishes SagaCompensated for event 3
      # order 12: completed; 1 create COMPLETED; 3 change COMPENSATED
      # order 12: held 5450, captured 0, refunded 0, labels [], reservations 1
      # order 12: BROKEN M/label-missing: the order reads completed, owes 0 and is worth 5450, but the providers have held 5450, captured 0, refunded 0, labels [], reservations 1
