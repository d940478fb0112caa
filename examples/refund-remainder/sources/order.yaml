# The shop's outbox. The demo keeps it in Ebb's development database. For your own database, add
# outbox.database: "${env:SHOP_DSN}".
aggregate: order
outbox: { table: shop.outbox }
fields: { key: order_id, type: event_type, time: created_at }
created_by: order.placed
canceled_by: order.canceled
cancel_after_pivot: keep
# A retried handler or a double click can write the same event twice, under two IDs. These rules
# recognize such a repeat, which then causes no calls and has no outcome.
#
# Each card that the customer tries has a new attempt ID. A late duplicate of the first attempt
# therefore cannot charge a closed order, and a late cancel of it cannot cancel the second attempt.
# The shipment names its attempt too. Under "once", Ebb would have to ask about the shipment of a
# second attempt. Each return has its own ID, so two returns of the same amount are both refunded.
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
