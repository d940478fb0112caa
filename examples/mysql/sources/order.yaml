# The topic to which the connector publishes the shop's outbox.
aggregate: order
topic: shop.orders
fields: { time: createdAt } # the ID, type, key and payload are where Ebb expects them
created_by: order.placed
canceled_by: order.canceled
unique_by:
  order.placed: $.attemptId
  order.canceled: $.attemptId
  order.shipped: $.attemptId
  item.returned: $.returnId
