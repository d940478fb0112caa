-- Schema orders: the order service's tables. The outbox orders.outbox is there before this runs: package producer/outbox makes it, with
-- orders.uuid7().

-- One function for all rules: PostgreSQL parses the text of every CHECK again for each statement, and nine of them cost four times as much.
-- The error names the rule that was broken. NULL breaks no rule here.
CREATE FUNCTION orders.orders_is_sound(
	customer_id text, total_amount numeric, amount_scale smallint, currency text, shipping_type text, status text, attention text,
	version bigint, deleted_at timestamptz
) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
AS $ebb$
DECLARE
	broken constant text := CASE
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
	IF broken IS NULL THEN
		RETURN true;
	END IF;
	RAISE check_violation USING
		MESSAGE = format('new row for orders.orders violates the rule "orders_%s"', broken),
		SCHEMA = 'orders', TABLE = 'orders', CONSTRAINT = 'orders_' || broken;
END
$ebb$;

CREATE TABLE orders.orders (
	id            bigint        GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	customer_id   text          NOT NULL,
	total_amount  numeric(19,4) NOT NULL,
	amount_scale  smallint      NOT NULL, -- decimal places of the currency; total_amount never has more
	currency      text          NOT NULL,
	shipping_type text          NOT NULL,
	status        text          NOT NULL DEFAULT 'PENDING',
	attention     text,                   -- why an operator is needed; null for no reason
	version       bigint        NOT NULL DEFAULT 1, -- of the order's last event
	created_event uuid          NOT NULL DEFAULT orders.uuid7(), -- id of the create event, and of its saga
	saga_revision bigint        NOT NULL DEFAULT 0, -- last revision of that saga that was applied
	created_at    timestamptz   NOT NULL DEFAULT clock_timestamp(),
	updated_at    timestamptz   NOT NULL DEFAULT clock_timestamp(),
	deleted_at    timestamptz,
	CONSTRAINT orders_is_sound CHECK (
		orders.orders_is_sound(customer_id, total_amount, amount_scale, currency, shipping_type, status, attention, version, deleted_at)
	)
-- Every order is updated at least once, by the outcome of its saga. With room for that on its page the new version needs no new index entries:
-- no index covers status. This halves the cost of the update.
) WITH (fillfactor = 70);
COMMENT ON TABLE orders.orders IS 'Orders as they are now; every change of status is an event in orders.outbox or the outcome of a saga.';
CREATE UNIQUE INDEX orders_created_event ON orders.orders (created_event);
CREATE INDEX orders_by_customer ON orders.orders (customer_id, id DESC) WHERE deleted_at IS NULL;
CREATE INDEX orders_needing_attention ON orders.orders (id DESC) WHERE attention IS NOT NULL AND deleted_at IS NULL;

CREATE TABLE orders.request_keys (
	key             text        PRIMARY KEY,
	request_hash    bytea       NOT NULL, -- SHA-256 of method, path and body: another request under the same key is rejected
	order_id        bigint,
	response_status int,
	response_body   bytea,
	created_at      timestamptz NOT NULL DEFAULT clock_timestamp(),
	CONSTRAINT request_keys_key_size CHECK (octet_length(key) BETWEEN 1 AND 255),
	CONSTRAINT request_keys_hash_size CHECK (octet_length(request_hash) = 32)
) WITH (fillfactor = 85);
COMMENT ON TABLE orders.request_keys IS 'The first response to every Idempotency-Key of a client, returned to repeated requests.';
CREATE INDEX request_keys_by_age ON orders.request_keys (created_at); -- old keys are deleted
