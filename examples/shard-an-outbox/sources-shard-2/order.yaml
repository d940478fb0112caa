# The source of the second installation. Only aggregate_value and ignore differ from the first.
aggregate: order
outbox: { database: "${env:SHOP_DSN}", table: public.outbox }
fields: { key: aggregate_id, type: event_type, time: created_at, aggregate: shard }
aggregate_value: shard-2
ignore: [shard-1]
created_by: order.placed
canceled_by: order.canceled
unique_by: { order.placed: once, order.canceled: once }
