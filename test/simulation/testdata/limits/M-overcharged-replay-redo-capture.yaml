# docs/guides/replay.md says that a redo takes effect twice if the file has `undo: none`.
seed: 1
recipe: partial-shipments
moves:
  - {move: place, order: 1, event: 1}
      # order 1: the shop writes order.placed as event 1
      # order 1: call of event 1 at stock, POST /reservations: succeeded
      # order 1: call of event 1 at authorize, POST /payments: succeeded
      # order 1: call of event 1 at label, POST /labels: succeeded
      # order 1: Ebb publishes SagaCompleted for event 1
      # order 1: completed; 1 create COMPLETED
      # order 1: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: ship, what: parcel, order: 1, event: 2}
      # order 1: the shop writes order.shipped as event 2
      # order 1: call of event 2 at capture, POST /payments/pay_1_1/capture: succeeded
      # order 1: Ebb publishes SagaCompleted for event 2
      # order 1: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 1: held 4200, captured 1250, refunded 0, labels [DE], reservations 1
  - {move: edit, at: capture}
  - {move: replay, what: redo, order: 1, at: capture}
      # order 1: call of event 2 at capture, POST /payments/pay_1_1/capture: succeeded
      # order 1: Ebb publishes SagaCompleted for event 2
      # order 1: held 2950, captured 2500, refunded 0, labels [DE], reservations 1
      # order 1: BROKEN M/overcharged: the order reads completed, owes 1250 and is worth 5450, but the providers have held 2950, captured 2500, refunded 0, labels [DE], reservations 1
