# A source file for the table of Watermill's SQL publisher.
aggregate: purchase
outbox: { table: public.watermill_events }
fields: { id: uuid, key: $.purchase_id, type: "metadata:$.name", time: created_at }
