aggregate: order
outbox: { table: public.order_outbox }
created_by: order.placed
canceled_by: order.canceled
unique_by: { order.placed: once, order.canceled: once }
amount: $.total
amount_unit: minor
currency: $.currency
customer: $.customerId
