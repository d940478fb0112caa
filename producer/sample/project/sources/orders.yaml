# The sample order service. Delete this file to run Ebb without it.
aggregate: order
outbox:
  database: "${env:SAMPLE_DSN}"
  table: orders.outbox
fields:
  version: version
  time: created_at
  traceparent: traceparent
created_by: OrderCreated
canceled_by: OrderCanceled
unique_by: { OrderCreated: id, OrderCanceled: id, OrderStatusUpdated: id } # the service never writes an event twice
ignore: OrderStatusUpdated # no dead letters if no destination subscribes to it
cancel_reason: $.reason
amount: $.totalAmount
currency: $.currency
customer: $.customerId
