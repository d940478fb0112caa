# An operator voids the only label by undoing its event, and the order still reads Completed.
seed: 1
recipe: correct-address
moves:
  - {move: place, order: 8, event: 1}
      # order 8: the shop writes order.placed as event 1
      # order 8: the shop writes label.requested as event 2
      # order 8: call of event 1 at stock, POST /reservations: succeeded
      # order 8: call of event 1 at authorize, POST /payments: succeeded
      # order 8: Ebb publishes SagaCompleted for event 1
      # order 8: call of event 2 at label, POST /labels: succeeded
      # order 8: Ebb publishes SagaCompleted for event 2
      # order 8: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 8: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: act, what: compensate, order: 8, event: 2}
      # order 8: undo of event 2 at label, POST /labels/label_8_1/void: succeeded
      # order 8: Ebb publishes SagaCompensated for event 2
      # order 8: completed; 1 create COMPLETED; 2 change COMPENSATED
      # order 8: held 5450, captured 0, refunded 0, labels [], reservations 1
      # order 8: BROKEN M/label-missing: the order reads completed, owes 0 and is worth 5450, but the providers have held 5450, captured 0, refunded 0, labels [], reservations 1
