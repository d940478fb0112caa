# A source file for the table of MassTransit with Entity Framework.
aggregate: purchase
outbox: { table: public.OutboxMessage, rows: deleted }
fields: { id: MessageId, key: $.message.purchaseId, type: "$.messageType[0]", payload: "Body:$.message", time: SentTime }
