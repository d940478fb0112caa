# The shop's outbox. The demo keeps it in Ebb's development database. For your own database, add
# outbox.database: "${env:SHOP_DSN}".
aggregate: order
outbox: { table: shop.outbox }
fields: { key: order_id, type: event_type, time: created_at }
created_by: order.placed
canceled_by: order.canceled
cancel_after_pivot: keep
unique_by:
  order.placed: $.attemptId
  order.canceled: $.attemptId
  order.shipped: $.attemptId
  item.returned: $.returnId
amount: $.total
amount_unit: minor
currency: $.currency
customer: $.customer
outcomes:
  base_url: "${env:SHOP_URL}"
  url: /outcomes
  auth: { standard_webhooks: "${env:SHOP_WEBHOOK_SECRET}" }
