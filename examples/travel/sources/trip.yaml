aggregate: trip
outbox: { table: public.trip_outbox }
fields: { key: trip_id, version: version, time: created_at }
created_by: trip.requested
canceled_by: trip.canceled
unique_by: { trip.requested: once, trip.canceled: once }
retention: 400d
outcomes: { base_url: "http://127.0.0.1:9000", url: /outcomes }
