# The first attempt is kept, because its capture came before the cancel. The recipe for another card
# says to ignore the outcomes of earlier attempts, so the shop closes a paid order when the second
# one is undone.
seed: 1
recipe: try-confirm-cancel
moves:
  - {move: delay, order: 1, event: 1, at: capture}
  - {move: place, order: 1, event: 1}
      # order 1: the shop writes order.placed as event 1
      # order 1: call of event 1 at stock, POST /reservations: succeeded
      # order 1: call of event 1 at authorize, POST /payments: succeeded
      # order 1: call of event 1 at label, POST /labels: succeeded
      # order 1: call of event 1 at capture, POST /payments/pay_1_1/capture: succeeded delay
      # order 1: in-progress; 1 create RUNNING
      # order 1: held 0, captured 5450, refunded 0, labels [DE], reservations 1
  - {move: place, order: 1, event: 2}
      # order 1: the shop writes order.canceled as event 2
      # order 1: the shop writes order.placed as event 3
      # order 1: in-progress; 1 create RUNNING; 3 create RUNNING
  - {move: act, what: compensate, order: 1, event: 3}
      # order 1: Ebb publishes SagaCompensated for event 3
      # order 1: in-progress; 1 create RUNNING; 3 create COMPENSATED
  - {move: arrive, order: 1, event: 1, at: capture}
      # order 1: Ebb publishes SagaKept for event 1
      # order 1: call of event 1 at confirm-stock, POST /reservations/res_1_1/confirm: succeeded
      # order 1: Ebb publishes SagaCompleted for event 1
      # order 1: completed; 1 create COMPLETED; 3 create COMPENSATED
      # order 1: BROKEN M/unrefunded: the order reads completed, owes 0 and is worth 0, but the providers have held 0, captured 5450, refunded 0, labels [DE], reservations 1
