# Ebb refuses the source file, but moves the capture to order.placed. An order that was placed
# earlier ships without a capture.
seed: 10
recipe: change-order
moves:
  - {move: place, order: 9, event: 1}
      # order 9: the shop writes order.placed as event 1
      # order 9: call of event 1 at stock, POST /reservations: succeeded
      # order 9: call of event 1 at authorize, POST /payments: succeeded
      # order 9: call of event 1 at label, POST /labels: succeeded
      # order 9: Ebb publishes SagaCompleted for event 1
      # order 9: completed; 1 create COMPLETED
      # order 9: held 5450, captured 0, refunded 0, labels [DE], reservations 1
  - {move: deploy, what: try-confirm-cancel}
      # Ebb applies [authorize capture confirm-stock label] and refuses [order]
  - {move: ship, order: 9, event: 3}
      # order 9: the shop writes order.shipped as event 3
      # order 9: BROKEN M/uncharged: the order reads completed, owes 5450 and is worth 5450, but the providers have held 5450, captured 0, refunded 0, labels [DE], reservations 1
