aggregate: order
outbox:
  database: "${env:SHOP_DSN}"
  table: public.outbox
fields: { key: order_id, time: created_at }
created_by: [order.placed, order.flagged, order.prepaid]
canceled_by: order.canceled
unique_by: { order.shipped: once, order.placed: id, order.flagged: id, order.prepaid: id, order.canceled: id }
outcomes:
  base_url: "${env:API_URL}"
  url: /outcomes
