-- Your service inserts each event in the transaction that changes the order, after it has written
-- or locked the order's row.
INSERT INTO shop.outbox (id, aggregate_id, event_type, payload)
VALUES (uuid(), 'o-1', 'order.placed',
        '{"orderId": "o-1", "attemptId": "o-1/1", "cardToken": "tok_1", "skus": ["mug"], "total": 1250, "currency": "EUR", "country": "DE"}');
