CREATE TABLE IF NOT EXISTS public.trips (
    id       text    PRIMARY KEY,
    request  jsonb   NOT NULL,
    status   text    NOT NULL DEFAULT 'booking',
    revision bigint  NOT NULL DEFAULT 0, -- of the latest outcome
    canceled boolean NOT NULL DEFAULT false
);
CREATE TABLE IF NOT EXISTS public.trip_outbox (
    id         uuid        PRIMARY KEY DEFAULT gen_random_uuid(),
    trip_id    text        NOT NULL,
    type       text        NOT NULL,
    version    bigint      NOT NULL,
    payload    jsonb       NOT NULL,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
