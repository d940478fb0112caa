# A source file for the table of CAP for .NET.
aggregate: purchase
outbox: { table: cap.published }
fields: { id: Id, key: $.Value.PurchaseId, type: Name, payload: "Content:$.Value", time: Added }
