# A rollback is applied in part. The shop still ships in parcels, and the first one captures the
# whole total.
seed: 28
recipe: partial-shipments
moves:
  - {move: place, order: 10, event: 1}
      # order 10: the shop writes order.placed as event 1
      # order 10: call of event 1 at stock, POST /reservations: succeeded
      # order 10: call of event 1 at authorize, POST /payments: succeeded
      # order 10: call of event 1 at label, POST /labels: succeeded
      # order 10: Ebb publishes SagaCompleted for event 1
      # order 10: completed; 1 create COMPLETED
      # order 10: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: deploy, what: checkout}
      # Ebb applies [capture] and refuses [order]
  - {move: ship, what: parcel, order: 10, event: 2}
      # order 10: the shop writes order.shipped as event 2
      # order 10: call of event 2 at capture, POST /payments/pay_10_1/capture: succeeded
      # order 10: Ebb publishes SagaCompleted for event 2
      # order 10: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 10: held 0, captured 5450, refunded 0, labels [DE], reservations 1
  - {move: cancel, order: 10, event: 4}
      # order 10: the shop writes remainder.canceled as event 4
      # order 10: call of event 4 at release-payment, POST /payments/pay_10_1/release: succeeded
      # order 10: call of event 4 at release-stock, POST /reservations/res_10_1/release: succeeded
      # order 10: Ebb publishes SagaCompleted for event 4
      # order 10: completed; 1 create COMPLETED; 2 change COMPLETED; 4 change COMPLETED
      # order 10: BROKEN M/unrefunded: the order reads completed, owes 1250 and is worth 1250, but the providers have held 0, captured 5450, refunded 0, labels [DE], reservations 1
