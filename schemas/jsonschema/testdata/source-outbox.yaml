aggregate: booking
aggregate_value: Booking
outbox: { database: "${env:DSN}", table: hotel.outbox, rows: deleted }
fields: { id: id, key: "meta:$.key", type: { const: Placed }, payload: data, aggregate: kind, version: seq, time: at, traceparent: trace }
created_by: Placed
canceled_by: [Canceled, Expired]
unique_by: { Placed: $.attemptId, Canceled: id, Shipped: once }
ignore: [Viewed, "audit.*"]
cancel_reason: $.reason
operators_cancel: false
amount: $.total
amount_unit: minor
currency: { const: EUR }
customer: $.guest
search: [$.reference]
retention: 365d
outcomes:
  base_url: https://bookings.example
  url: /outcomes
  auth: { bearer: "${env:TOKEN}" }
  headers: { X-Tenant: hotels }
  timeout: 1m
