# The source of the first installation.
#
# List the other shards by name, and not as shard-*. An event of a shard that nobody has heard of
# then becomes an error in `ebb status`.
aggregate: order
outbox: { database: "${env:SHOP_DSN}", table: public.outbox }
fields: { key: aggregate_id, type: event_type, time: created_at, aggregate: shard }
aggregate_value: shard-1
ignore: [shard-2]
created_by: order.placed
canceled_by: order.canceled
unique_by: { order.placed: once, order.canceled: once }
