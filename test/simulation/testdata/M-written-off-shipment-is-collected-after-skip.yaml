# The operator has given up on a parcel's capture, and then collected the money under a second row for the same parcel.
# The customer has paid once for goods that have left. The order still reads Partly completed, because the first row is given up.
seed: 800912
recipe: checkout
moves:
  - {move: place, order: 6, event: 2}
      # order 6: the shop writes order.placed as event 2
      # order 6: call of event 2 at stock, POST /reservations: succeeded
      # order 6: call of event 2 at authorize, POST /payments: succeeded
      # order 6: call of event 2 at label, POST /labels: succeeded
      # order 6: Ebb has published SagaCompleted for event 2
      # order 6: completed; 2 create COMPLETED
      # order 6: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: cancel, order: 6, event: 3}
      # order 6: the shop writes order.canceled as event 3
      # order 6: undo of event 2 at label, POST /labels/label_6_1/void: succeeded
      # order 6: undo of event 2 at authorize, POST /payments/pay_6_1/cancel: succeeded
      # order 6: undo of event 2 at stock, POST /reservations/res_6_1/release: succeeded
      # order 6: Ebb has published SagaCompensated for event 2
      # order 6: undone; 2 create COMPENSATED
      # order 6: held 0, captured 0, refunded 0, labels [], reservations 0
  - {move: ship, what: late, order: 6, event: 4}
      # order 6: the shop writes order.shipped as event 4
      # order 6: Ebb has published SagaParked for event 4
      # order 6: needs-action; 2 create COMPENSATED; 4 change RUNNING (capture parked: create_compensated)
  - {move: act, what: skip, order: 6, event: 4, at: capture}
      # order 6: Ebb has published SagaPartiallyCompleted for event 4
      # order 6: Ebb has published SagaResumed for event 4
      # order 6: partly-completed; 2 create COMPENSATED; 4 change PARTIALLY_COMPLETED
  - {move: deploy, what: partial-shipments}
      # Ebb applies [order capture release-payment release-stock] and refuses []
  - {move: repeat, order: 6, event: 5, ref: 4}
      # order 6: the shop writes order.shipped as event 5
      # order 6: Ebb has published SagaParked for event 5
      # order 6: needs-action; 2 create COMPENSATED; 4 change PARTIALLY_COMPLETED; 5 change RUNNING (capture parked: create_compensated)
  - {move: act, what: manual, order: 6, event: 5, at: capture}
      # order 6: Ebb has published SagaCompleted for event 5
      # order 6: Ebb has published SagaResumed for event 5
      # order 6: partly-completed; 2 create COMPENSATED; 4 change PARTIALLY_COMPLETED; 5 change COMPLETED
      # order 6: held 0, captured 5450, refunded 0, labels [], reservations 0
