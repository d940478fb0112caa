aggregate: order
outbox: { table: food.outbox }
fields: { time: created_at }
created_by: order.placed
canceled_by: order.canceled
cancel_after_pivot: keep
unique_by: { order.placed: $.attemptId, order.canceled: $.attemptId, meal.ready: once }
