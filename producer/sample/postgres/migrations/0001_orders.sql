-- The order service's tables. Package producer/outbox supplies the statements that create orders.outbox and
-- orders.uuid7().
{{outbox}}

-- The rules share one function because PostgreSQL reparses every CHECK for each statement: nine constraints are four times slower.
-- The error names the violated rule. NULL values pass every rule.
CREATE FUNCTION orders.orders_is_valid(
	customer_id text, total_amount numeric, amount_scale smallint, currency text, shipping_type text, status text, attention text,
	version bigint, deleted_at timestamptz
) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
AS $ebb$
DECLARE
	violated constant text := CASE
		WHEN char_length(customer_id) NOT BETWEEN 1 AND 255 THEN 'customer_id_size'
		WHEN total_amount <= 0 THEN 'total_amount_positive'
		WHEN amount_scale NOT BETWEEN 0 AND 4 OR total_amount <> round(total_amount, amount_scale) THEN 'total_amount_in_scale'
		WHEN currency !~ '^[A-Z][A-Z][A-Z]$' THEN 'currency_code'
		WHEN shipping_type NOT IN ('domestic', 'international') THEN 'shipping_type_known'
		WHEN status NOT IN ('PENDING', 'CONFIRMED', 'SHIPPED', 'DELIVERED', 'CANCELING', 'CANCELED', 'REJECTED') THEN 'status_known'
		WHEN attention = '' THEN 'attention_not_empty'
		WHEN version < 1 THEN 'version_positive'
		WHEN deleted_at IS NOT NULL AND status NOT IN ('DELIVERED', 'CANCELED', 'REJECTED') THEN 'deleted_is_final'
	END;
BEGIN
	IF violated IS NULL THEN
		RETURN true;
	END IF;
	RAISE check_violation USING
		MESSAGE = format('new row for orders.orders violates the rule "orders_%s"', violated),
		SCHEMA = 'orders', TABLE = 'orders', CONSTRAINT = 'orders_' || violated;
END
$ebb$;

CREATE TABLE orders.orders (
	id            bigint        GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	customer_id   text          NOT NULL,
	total_amount  numeric(19,4) NOT NULL,
	amount_scale  smallint      NOT NULL, -- decimal places of the currency; total_amount never has more
	currency      text          NOT NULL,
	shipping_type text          NOT NULL,
	lines         jsonb,                  -- array of {sku, name, quantity, price}; NULL if there are none
	metadata      jsonb,                  -- object of strings; NULL if there is none
	status        text          NOT NULL DEFAULT 'PENDING',
	attention     text,                   -- why operator action is required; NULL if it is not
	version       bigint        NOT NULL DEFAULT 1, -- version of the order's latest event
	created_event uuid          NOT NULL DEFAULT orders.uuid7(), -- ID of the create event and its saga
	saga_revision bigint        NOT NULL DEFAULT 0, -- last applied revision of that saga
	created_at    timestamptz   NOT NULL DEFAULT clock_timestamp(),
	updated_at    timestamptz   NOT NULL DEFAULT clock_timestamp(),
	deleted_at    timestamptz,
	step_skipped  boolean       NOT NULL DEFAULT false, -- attention is about a call or an undo that an operator skipped
	CONSTRAINT orders_is_valid CHECK (
		orders.orders_is_valid(customer_id, total_amount, amount_scale, currency, shipping_type, status, attention, version, deleted_at)
	)
-- Every order is updated at least once, by its saga's outcome. No index covers status, so free space on the page allows a HOT
-- update, which halves the cost.
) WITH (fillfactor = 70);
COMMENT ON TABLE orders.orders IS 'Current state of each order. Every status change corresponds to an event in orders.outbox or a saga outcome.';
CREATE UNIQUE INDEX orders_created_event ON orders.orders (created_event);
CREATE INDEX orders_by_customer ON orders.orders (customer_id, id DESC) WHERE deleted_at IS NULL;
CREATE INDEX orders_needing_attention ON orders.orders (id DESC) WHERE attention IS NOT NULL AND deleted_at IS NULL;

CREATE TABLE orders.request_keys (
	key             text        PRIMARY KEY,
	request_hash    bytea       NOT NULL, -- SHA-256 of method, path and body; a different request with the same key is rejected
	order_id        bigint,
	response_status int,
	response_body   bytea,
	created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
	CONSTRAINT request_keys_key_size CHECK (octet_length(key) BETWEEN 1 AND 255),
	CONSTRAINT request_keys_hash_size CHECK (octet_length(request_hash) = 32)
) WITH (fillfactor = 85);
COMMENT ON TABLE orders.request_keys IS 'The original response for each Idempotency-Key, replayed on retries.';
CREATE INDEX request_keys_by_age ON orders.request_keys (created_at); -- for purging expired keys

CREATE TABLE orders.dead_letters (
	topic         text        NOT NULL,
	partition     int         NOT NULL,
	record_offset bigint      NOT NULL,
	event_id      text        NOT NULL, -- empty if the record has none; part of the key, because a recreated topic reuses offsets
	key           bytea,
	value         bytea,
	reason        text        NOT NULL,
	created_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (topic, partition, record_offset, event_id)
);
COMMENT ON TABLE orders.dead_letters IS 'Outcomes that could not be applied, such as those of orders that a restore has lost.';

-- A partition's name ends in its UTC day, as in outbox_20261130.
CREATE FUNCTION orders.outbox_partitions_before(day date) RETURNS SETOF regclass
LANGUAGE sql STABLE
AS $ebb$
	SELECT c.oid::regclass FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid
	WHERE i.inhparent = 'orders.outbox'::regclass AND substring(c.relname FROM '_([0-9]{8})$') < to_char(day, 'YYYYMMDD')
$ebb$;

-- Only the owner can drop a partition. The lock timeout bounds how long writers queue behind the drop.
CREATE FUNCTION orders.outbox_delete_before(day date) RETURNS void
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET lock_timeout = '1s'
SET timezone = 'UTC'
AS $ebb$
DECLARE
	part regclass;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb outbox partitions orders.outbox', 0));
	DELETE FROM orders.outbox_default WHERE created_at < day;
	FOR part IN SELECT orders.outbox_partitions_before(day) LOOP
		EXECUTE format('DROP TABLE %s', part);
	END LOOP;
END
$ebb$;
REVOKE EXECUTE ON FUNCTION orders.outbox_delete_before(date) FROM PUBLIC;
