# A source file for the table of Spring Modulith.
# It writes one row per listener. The ID comes from the payload, so that those rows do not cause duplicate calls.
aggregate: purchase
outbox: { table: public.event_publication }
fields: { id: $.eventId, key: $.purchaseId, type: event_type, payload: serialized_event, time: publication_date }
