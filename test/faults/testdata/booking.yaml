aggregate: booking
outbox:
  database: "${env:HOTEL_DSN}"
  table: hotel.message_log
fields: { id: message_id, key: reference, type: name, payload: body, time: logged_at }
created_by: [booking.placed]
canceled_by: booking.canceled
unique_by: { booking.placed: $, booking.canceled: id }
amount: $.total
currency: { const: EUR }
customer: $.guest
outcomes:
  base_url: "${env:API_URL}"
  url: /outcomes
