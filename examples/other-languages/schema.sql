-- PostgreSQL builds and reads all the JSON in this example, because it keeps every digit. The
-- default JSON parsers of Python and JavaScript, and many of Java's, turn an amount into a
-- floating-point number.
CREATE TABLE orders (
    id       text PRIMARY KEY,
    total    numeric NOT NULL,
    currency text NOT NULL,
    status   text NOT NULL DEFAULT 'processing',
    charged  numeric,                                 -- according to the provider
    event_id uuid NOT NULL DEFAULT gen_random_uuid(), -- of the latest order.placed
    revision bigint NOT NULL DEFAULT 0                -- of that event's latest outcome
);

CREATE TABLE outbox (
    id           uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    aggregate_id text NOT NULL,
    event_type   text NOT NULL,
    payload      jsonb NOT NULL,
    created_at   timestamptz NOT NULL DEFAULT clock_timestamp()
);

-- Ebb delivers each outcome at least once, and an old one can arrive again after a newer one. The
-- WHERE clause ignores both. Replace "payments" with the name of your destination, and "amount"
-- with the field in your provider's response.
CREATE FUNCTION apply_outcome(outcome jsonb) RETURNS void LANGUAGE sql AS $$
    UPDATE orders SET
        status = CASE outcome->>'state'
            WHEN 'COMPLETED' THEN 'paid'
            WHEN 'PARTIALLY_COMPLETED' THEN 'needs_review'   -- the customer may not have paid
            WHEN 'COMPENSATED' THEN 'closed'
            WHEN 'PARTIALLY_COMPENSATED' THEN 'needs_review' -- the customer may still be charged
            ELSE 'processing' END,
        charged = CASE WHEN outcome #>> '{results,payments,state}' = 'SUCCEEDED'
            THEN (outcome #>> '{results,payments,response,amount}')::numeric END,
        revision = (outcome->>'revision')::bigint
    WHERE id = outcome->>'aggregateId'
        AND event_id::text = outcome->>'eventId'        -- not another event or an earlier attempt
        AND revision < (outcome->>'revision')::bigint   -- not a duplicate or an older outcome
$$;
