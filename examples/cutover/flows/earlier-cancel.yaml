# Ebb never saw this order's order.placed, so it has nothing to undo, and reports the cancel.
steps:
  - event: order.canceled
status: Needs action
