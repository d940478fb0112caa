# The operator sends a second create, which Ebb has parked so that the customer does not pay twice.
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
  - {move: arrive, order: 1, event: 1, at: capture}
      # order 1: Ebb publishes SagaKept for event 1
      # order 1: Ebb publishes SagaParked for event 3
      # order 1: call of event 1 at confirm-stock, POST /reservations/res_1_1/confirm: succeeded
      # order 1: Ebb publishes SagaCompleted for event 1
      # order 1: needs-action; 1 create COMPLETED; 3 extra_create RUNNING (authorize parked: extra_create) (capture parked: extra_create) (confirm-stock parked: extra_create) (label parked: extra_create) (stock parked: extra_create)
  - {move: act, what: retry, order: 1, event: 3}
      # order 1: Ebb publishes SagaResumed for event 3
      # order 1: call of event 3 at stock, POST /reservations: succeeded
      # order 1: call of event 3 at authorize, POST /payments: succeeded
      # order 1: call of event 3 at label, POST /labels: succeeded
      # order 1: call of event 3 at capture, POST /payments/pay_1_2/capture: succeeded
      # order 1: call of event 3 at confirm-stock, POST /reservations/res_1_2/confirm: succeeded
      # order 1: Ebb publishes SagaCompleted for event 3
      # order 1: completed; 1 create COMPLETED; 3 extra_create COMPLETED
      # order 1: held 0, captured 10900, refunded 0, labels [DE DE], reservations 2
      # order 1: BROKEN M/overcharged: the order reads completed, owes 0 and is worth 5450, but the providers have held 0, captured 10900, refunded 0, labels [DE DE], reservations 2
