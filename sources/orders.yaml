# The sample order service. Delete this file to run Ebb without it.
aggregate: order
sample: true
outbox:
  table: orders.outbox
fields:
  aggregate: aggregatetype
  version: version
  traceparent: traceparent
created_by: OrderCreated
canceled_by: OrderCanceled
cancel_reason: $.reason
amount: $.totalAmount
currency: $.currency
customer: $.customerId
