-- `ebb up` runs this file in its embedded database on every start. It stands in for your service's
-- migrations; delete it together with example.yaml.
CREATE TABLE IF NOT EXISTS public.example_outbox (
    id           bigserial   PRIMARY KEY,
    aggregate_id text        NOT NULL,
    event_type   text        NOT NULL,
    payload      jsonb       NOT NULL,
    created_at   timestamptz NOT NULL DEFAULT clock_timestamp()
);
