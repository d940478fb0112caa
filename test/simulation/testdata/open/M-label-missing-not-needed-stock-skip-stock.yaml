# The recipe's `when: has(from.stock)` is false if the stock was not needed. The label is skipped,
# and its outcome tells the shop to ship.
seed: 1
recipe: correct-address
moves:
  - {move: pause, at: stock}
  - {move: place, order: 1, event: 1}
      # order 1: the shop writes order.placed as event 1
      # order 1: the shop writes label.requested as event 2
      # order 1: waiting; 1 create RUNNING; 2 change RUNNING
      # order 1: held 0, captured 0, refunded 0, labels [], reservations 0
  - {move: act, what: skip, order: 1, event: 1, at: stock}
      # order 1: Ebb publishes SagaParked for event 1
      # order 1: needs-action; 1 create RUNNING (authorize parked: dependency_given_up); 2 change RUNNING
  - {move: resume, at: stock}
  - {move: act, what: not-needed, order: 1, event: 1, at: stock}
      # order 1: Ebb publishes SagaResumed for event 1
      # order 1: call of event 1 at authorize, POST /payments: succeeded
      # order 1: Ebb publishes SagaCompleted for event 1
      # order 1: Ebb publishes SagaCompleted for event 2
      # order 1: completed; 1 create COMPLETED; 2 change COMPLETED
      # order 1: held 5450, captured 0, refunded 0, labels [], reservations 0
      # order 1: BROKEN M/label-missing: the order reads completed, owes 0 and is worth 5450, but the providers have held 5450, captured 0, refunded 0, labels [], reservations 0
