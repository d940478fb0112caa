aggregate: booking
outbox:
  database: "${env:BOOKINGS_DSN}"
  table: public.outbox
fields:
  aggregate: aggregate_type
  key: aggregate_id
  type: event_type
  payload: event_data
  time: created_at
created_by: booking.placed
canceled_by: booking.canceled
unique_by: { booking.placed: once, booking.canceled: once } # a second row for a booking makes no calls
amount: $.total
currency: $.currency
customer: $.guest
outcomes:
  base_url: "${env:BOOKINGS_URL}"
  url: /outcomes
  auth: { standard_webhooks: "${env:BOOKINGS_WEBHOOK_SECRET}" }
