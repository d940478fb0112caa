-- The service's outbox. `ebb up` runs this file in its development database.
CREATE SCHEMA IF NOT EXISTS tickets;

CREATE TABLE IF NOT EXISTS tickets.outbox (
    id          uuid        PRIMARY KEY DEFAULT gen_random_uuid(),
    aggregateid text        NOT NULL,
    type        text        NOT NULL,
    payload     jsonb       NOT NULL,
    created_at  timestamptz NOT NULL DEFAULT clock_timestamp()
);
