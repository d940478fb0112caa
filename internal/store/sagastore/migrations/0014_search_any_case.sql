-- These let a search ignore case. The existing indexes find an ID in lowercase, so the first two omit those. The IDs of an
-- encrypted event are keyed hashes, which have no other case.
CREATE INDEX events_lowered_id ON ebb.events (lower(aggregate_id)) WHERE aggregate_id <> lower(aggregate_id);
CREATE INDEX events_lowered_customer ON ebb.events (lower(customer COLLATE "default"))
	WHERE NOT encrypted AND customer <> lower(customer COLLATE "default");

-- Returns those of the IDs that have a capital letter, in lowercase.
CREATE FUNCTION ebb.lowered(ids text[]) RETURNS text[]
LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $ebb$
	SELECT ARRAY(SELECT pg_catalog.lower(id) FROM pg_catalog.unnest(ids) AS id WHERE id <> pg_catalog.lower(id))
$ebb$;
CREATE INDEX events_lowered_search ON ebb.events USING gin (ebb.lowered(search)) WHERE NOT encrypted AND search IS NOT NULL;
