CREATE TABLE outbox (
  id           uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  aggregate_id text NOT NULL,
  event_type   text NOT NULL,
  payload      jsonb NOT NULL,
  created_at   timestamptz NOT NULL DEFAULT clock_timestamp());

-- Order 41 was placed before Ebb.
INSERT INTO outbox (aggregate_id, event_type, payload) VALUES ('41', 'order.placed', '{}');
