# An outbox table in Ebb's own database; see dev.sql. `ebb source add` writes such a file for your table.
aggregate: example
outbox:
  table: public.example_outbox
fields:
  id: id
  key: aggregate_id
  type: event_type
  payload: payload
  time: created_at
created_by: example.created
canceled_by: example.canceled
# When two rows are the same event: always (once), if they have equal values at a path such as $.attemptId,
# or only if they have the same event ID (id). Only the first row causes calls.
unique_by:
  example.created: once
  example.canceled: once
amount: $.total
currency: $.currency
customer: $.customer
