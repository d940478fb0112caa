# A source file for the table of Watermill's forwarder.
# Without the CQRS component, use `type: $.destination_topic`.
aggregate: purchase
outbox: { table: public.watermill_forwarder_topic }
fields: { id: $.uuid, key: $.payload.purchase_id, type: $.metadata.name, payload: "payload:$.payload", time: created_at }
