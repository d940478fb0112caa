aggregate: order
outbox: { table: public.outbox, database: "${env:SHOP_DSN}" }
fields: { key: aggregate_id, type: event_type, time: created_at }
created_by: order.placed
canceled_by: order.canceled
unique_by: { order.placed: once, order.canceled: once }
outcomes:
  base_url: "${env:SHOP_URL}"
  url: /outcomes
  auth: { standard_webhooks: "${env:SHOP_WEBHOOK_SECRET}" }
