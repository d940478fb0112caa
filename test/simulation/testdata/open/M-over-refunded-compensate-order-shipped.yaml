# An operator refunds a shipped order by undoing only its shipment, and the order still reads
# Completed.
seed: 5
recipe: checkout
moves:
  - {move: place, order: 10, event: 1}
      # order 10: the shop writes order.placed as event 1
      # order 10: call of event 1 at stock, POST /reservations: succeeded
      # order 10: call of event 1 at authorize, POST /payments: succeeded
      # order 10: call of event 1 at label, POST /labels: succeeded
      # order 10: Ebb publishes SagaCompleted for event 1
      # order 10: completed; 1 create COMPLETED
      # order 10: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: ship, order: 10, event: 2}
      # order 10: the shop writes order.shipped as event 2
      # order 10: call of event 2 at capture, POST /payments/pay_10_1/capture: succeeded
      # order 10: Ebb publishes SagaCompleted for event 2
      # order 10: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 10: held 0, captured 5450, refunded 0, labels [DE], reservations 1
  - {move: act, what: compensate, order: 10, event: 2}
      # order 10: undo of event 2 at capture, POST /payments/pay_10_1/refunds: succeeded
      # order 10: Ebb publishes SagaCompensated for event 2
      # order 10: completed; 1 create COMPLETED; 2 change COMPENSATED
      # order 10: held 0, captured 5450, refunded 5450, labels [DE], reservations 1
      # order 10: BROKEN M/over-refunded: the order reads completed, owes 5450 and is worth 5450, but the providers have held 0, captured 5450, refunded 5450, labels [DE], reservations 1
