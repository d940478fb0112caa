-- The order service's outbox. `ebb up` runs this file in its development database.
CREATE TABLE IF NOT EXISTS public.order_outbox (
    id          uuid  PRIMARY KEY DEFAULT gen_random_uuid(),
    aggregateid text  NOT NULL,
    type        text  NOT NULL,
    payload     jsonb NOT NULL
);
