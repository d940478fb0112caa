# The shop's outbox, which schema.sql creates.
aggregate: order
outbox: { table: public.outbox, database: "${file:secrets/sources/shop-dsn}" }
fields: { key: aggregate_id, type: event_type, time: created_at }
created_by: order.placed
canceled_by: order.canceled
unique_by: { order.placed: $, order.canceled: id, order.shipped: once }
