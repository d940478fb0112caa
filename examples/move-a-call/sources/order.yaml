aggregate: order
outbox: { table: shop.outbox }
created_by: order.placed
canceled_by: order.canceled
unique_by:
  order.placed: once
  order.canceled: once
  order.shipped: once
  item.returned: $.returnId
