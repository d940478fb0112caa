# The capture moves to order.placed while an order is open. That order ships without a capture, and
# reads Completed.
seed: 44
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
  - {move: deploy, what: try-confirm-cancel}
      # Ebb applies [order capture confirm-stock] and refuses []
  - {move: ship, order: 10, event: 2}
      # order 10: the shop writes order.shipped as event 2
      # order 10: BROKEN M/uncharged: the order reads completed, owes 5450 and is worth 5450, but the providers have held 5450, captured 0, refunded 0, labels [DE], reservations 1
