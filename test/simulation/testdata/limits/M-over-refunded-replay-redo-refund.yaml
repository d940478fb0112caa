# docs/guides/replay.md says that a redo takes effect twice if the file has `undo: none`.
seed: 24
recipe: checkout
moves:
  - {move: place, order: 11, event: 1}
      # order 11: the shop writes order.placed as event 1
      # order 11: call of event 1 at stock, POST /reservations: succeeded
      # order 11: call of event 1 at authorize, POST /payments: succeeded
      # order 11: call of event 1 at label, POST /labels: succeeded
      # order 11: Ebb publishes SagaCompleted for event 1
      # order 11: completed; 1 create COMPLETED
      # order 11: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: ship, order: 11, event: 3}
      # order 11: the shop writes order.shipped as event 3
      # order 11: call of event 3 at capture, POST /payments/pay_11_1/capture: succeeded
      # order 11: Ebb publishes SagaCompleted for event 3
      # order 11: completed; 1 create COMPLETED; 3 change COMPLETED
      # order 11: held 0, captured 5450, refunded 0, labels [DE], reservations 1
  - {move: return, order: 11, event: 5}
      # order 11: the shop writes item.returned as event 5
      # order 11: call of event 5 at refund, POST /payments/pay_11_1/refunds: succeeded
      # order 11: Ebb publishes SagaCompleted for event 5
      # order 11: completed; 1 create COMPLETED; 3 change COMPLETED; 5 change COMPLETED
      # order 11: held 0, captured 5450, refunded 1250, labels [DE], reservations 1
  - {move: edit, at: refund}
  - {move: replay, what: redo, order: 11, at: refund}
      # order 11: call of event 5 at refund, POST /payments/pay_11_1/refunds: succeeded
      # order 11: Ebb publishes SagaCompleted for event 5
      # order 11: held 0, captured 5450, refunded 2500, labels [DE], reservations 1
      # order 11: BROKEN M/over-refunded: the order reads completed, owes 4200 and is worth 4200, but the providers have held 0, captured 5450, refunded 2500, labels [DE], reservations 1
