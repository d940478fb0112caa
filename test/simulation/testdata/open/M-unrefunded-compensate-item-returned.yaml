# An operator undoes a return that waits for its turn. Its refund is dropped, and the order reads
# Completed.
seed: 1
recipe: checkout
moves:
  - {move: place, order: 1, event: 1}
      # order 1: the shop writes order.placed as event 1
      # order 1: call of event 1 at stock, POST /reservations: succeeded
      # order 1: call of event 1 at authorize, POST /payments: succeeded
      # order 1: call of event 1 at label, POST /labels: succeeded
      # order 1: Ebb publishes SagaCompleted for event 1
      # order 1: completed; 1 create COMPLETED
      # order 1: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: delay, order: 1, event: 2, at: capture}
  - {move: ship, order: 1, event: 2}
      # order 1: the shop writes order.shipped as event 2
      # order 1: call of event 2 at capture, POST /payments/pay_1_1/capture: succeeded delay
      # order 1: in-progress; 1 create COMPLETED; 2 change RUNNING
      # order 1: held 0, captured 5450, refunded 0, labels [DE], reservations 1
  - {move: return, order: 1, event: 3}
      # order 1: the shop writes item.returned as event 3
      # order 1: in-progress; 1 create COMPLETED; 2 change RUNNING; 3 change RUNNING
  - {move: act, what: compensate, order: 1, event: 3}
      # order 1: Ebb publishes SagaCompensated for event 3
      # order 1: in-progress; 1 create COMPLETED; 2 change RUNNING; 3 change COMPENSATED
  - {move: arrive, order: 1, event: 2, at: capture}
      # order 1: Ebb publishes SagaCompleted for event 2
      # order 1: completed; 1 create COMPLETED; 2 change COMPLETED; 3 change COMPENSATED
      # order 1: BROKEN M/unrefunded: the order reads completed, owes 4200 and is worth 4200, but the providers have held 0, captured 5450, refunded 0, labels [DE], reservations 1
