# A source file for the table of Eventuate Tram.
# If the database generates message IDs, also map id to that column.
aggregate: purchase
aggregate_value: com.example.Purchase
outbox: { table: eventuate.message }
fields:
  key: 'headers:$["event-aggregate-id"]'
  type: 'headers:$["event-type"]'
  aggregate: 'headers:$["event-aggregate-type"]'
  time: creation_time
