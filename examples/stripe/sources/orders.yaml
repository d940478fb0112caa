# The sample order service.
aggregate: order
outbox:
  database: "${env:SAMPLE_DSN}"
  table: orders.outbox
fields:
  version: version
  time: created_at
created_by: OrderCreated
canceled_by: OrderCanceled
unique_by: { OrderCreated: id, OrderCanceled: id }
ignore: OrderStatusUpdated
