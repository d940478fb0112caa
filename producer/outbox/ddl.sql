DO $ebb$
BEGIN
	-- CREATE SCHEMA IF NOT EXISTS would require the CREATE privilege on the database
	-- even if the schema already exists.
	IF to_regnamespace('{schema}') IS NULL THEN
		CREATE SCHEMA "{schema}";
	END IF;
END
$ebb$;

-- Layout: 48 bits of milliseconds, the version, 12 sub-millisecond bits, the variant
-- and 62 random bits, so IDs from one server sort by time to within a quarter of a
-- microsecond. The body is a single expression so that the planner inlines it. The
-- clock is read once, in units of 1/4096 ms, which are 12 + 3 hexadecimal digits.
CREATE OR REPLACE FUNCTION "{schema}".uuid7() RETURNS uuid
LANGUAGE sql VOLATILE PARALLEL SAFE
AS $ebb$
	SELECT (
		overlay(lpad(to_hex(floor(extract(epoch FROM clock_timestamp()) * 4096000)::bigint), 15, '0') PLACING '7' FROM 13 FOR 0)
		|| substr(gen_random_uuid()::text, 20)
	)::uuid
$ebb$;
COMMENT ON FUNCTION "{schema}".uuid7() IS
	'Returns a UUIDv7 based on the server clock.';

-- A malformed row would block the change stream, so rows are validated in the database,
-- regardless of the writer. The rules share one function because PostgreSQL reparses
-- every CHECK for each statement: seven constraints are four times slower. A bounded
-- repetition in the pattern, such as {1,200}, adds a similar cost. NULL values pass
-- every rule.
CREATE OR REPLACE FUNCTION "{schema}"."{table}_is_valid"(
	aggregatetype text, aggregateid text, type text, payload bytea, version bigint, schema_version int, traceparent text
) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
AS $ebb$
DECLARE
	violated constant text := CASE
		WHEN octet_length(aggregatetype) > {max_aggregate_type} OR aggregatetype !~ '{aggregate_type}' THEN 'aggregatetype_is_topic'
		WHEN octet_length(aggregateid) NOT BETWEEN 1 AND {max_key} THEN 'aggregateid_size'
		WHEN octet_length(type) NOT BETWEEN 1 AND {max_type} THEN 'type_size'
		WHEN octet_length(payload) > {max_payload} THEN 'payload_size'
		WHEN version < 0 THEN 'version_not_negative'
		WHEN schema_version < 0 THEN 'schema_version_not_negative'
		WHEN octet_length(traceparent) NOT BETWEEN 1 AND {max_trace} THEN 'traceparent_size'
	END;
BEGIN
	IF violated IS NULL THEN
		RETURN true;
	END IF;
	RAISE check_violation USING
		MESSAGE = format('new row for {schema}.{table} violates the rule "{table}_%s"', violated),
		SCHEMA = '{schema}', TABLE = '{table}', CONSTRAINT = '{table}_' || violated;
END
$ebb$;

CREATE TABLE IF NOT EXISTS "{schema}"."{table}" (
	id             uuid        NOT NULL,
	aggregatetype  text        NOT NULL,
	aggregateid    text        NOT NULL,
	type           text        NOT NULL,
	payload        bytea       NOT NULL,
	version        bigint      NOT NULL,
	schema_version int         NOT NULL,
	traceparent    text,
	created_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
	CONSTRAINT "{table}_pkey" PRIMARY KEY (id),
	CONSTRAINT "{table}_is_valid" CHECK (
		"{schema}"."{table}_is_valid"(aggregatetype, aggregateid, type, payload, version, schema_version, traceparent)
	)
) PARTITION BY RANGE (id);

COMMENT ON TABLE "{schema}"."{table}" IS
	'Transactional outbox: one row per event. Insert only. The service that owns the table must drop old daily partitions, and only after the replication slot has confirmed their rows.';
COMMENT ON COLUMN "{schema}"."{table}".id IS 'event ID (UUIDv7); record header id';
COMMENT ON COLUMN "{schema}"."{table}".aggregatetype IS 'record topic outbox.event.<aggregatetype>';
COMMENT ON COLUMN "{schema}"."{table}".aggregateid IS 'record key';
COMMENT ON COLUMN "{schema}"."{table}".type IS 'record header eventType';
COMMENT ON COLUMN "{schema}"."{table}".payload IS 'record value, byte for byte';
COMMENT ON COLUMN "{schema}"."{table}".version IS 'aggregate version after this event; record header aggregateVersion';
COMMENT ON COLUMN "{schema}"."{table}".schema_version IS 'version of the payload schema; record header schemaVersion';
COMMENT ON COLUMN "{schema}"."{table}".traceparent IS 'W3C trace parent; record header traceparent';
COMMENT ON COLUMN "{schema}"."{table}".created_at IS 'insert time; not published';

CREATE TABLE IF NOT EXISTS "{schema}"."{table}_default" PARTITION OF "{schema}"."{table}" DEFAULT;
COMMENT ON TABLE "{schema}"."{table}_default" IS
	'Rows that match no daily partition. Should be empty; if it is not, call {schema}.{table}_make_partitions.';

CREATE OR REPLACE FUNCTION "{schema}"."{table}_reject_update"() RETURNS trigger
LANGUAGE plpgsql
AS $ebb$
BEGIN
	RAISE EXCEPTION '{schema}.{table} is insert only: cannot update row %', OLD.id
		USING ERRCODE = 'restrict_violation',
		HINT = 'Insert a new event instead. The change stream would drop an updated row or publish it twice.';
END
$ebb$;

CREATE OR REPLACE TRIGGER "{table}_reject_update" BEFORE UPDATE ON "{schema}"."{table}"
	FOR EACH ROW EXECUTE FUNCTION "{schema}"."{table}_reject_update"();

REVOKE UPDATE, TRUNCATE ON "{schema}"."{table}" FROM PUBLIC;
-- The owner has all privileges by default. Revoke UPDATE from it too, because
-- updates break the change stream.
REVOKE UPDATE ON "{schema}"."{table}" FROM CURRENT_USER;

CREATE OR REPLACE FUNCTION "{schema}"."{table}_make_partitions"(days integer DEFAULT {days}) RETURNS integer
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET lock_timeout = '10s'
SET timezone = 'UTC'
AS $ebb$
DECLARE
	today constant date := clock_timestamp()::date;
	created integer := 0;
	day date;
	part text;
	low uuid;
	high uuid;
	taken boolean;
BEGIN
	IF days IS NULL OR days NOT BETWEEN 0 AND 366 THEN
		RAISE EXCEPTION '{schema}.{table}_make_partitions: days must be between 0 and 366, got %', coalesce(days::text, 'null')
			USING ERRCODE = 'invalid_parameter_value';
	END IF;
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb outbox partitions {schema}.{table}', 0));
	FOR i IN 0 .. days LOOP
		day := today + i;
		part := '{table}_' || to_char(day, 'YYYYMMDD');
		CONTINUE WHEN to_regclass(format('%I.%I', '{schema}', part)) IS NOT NULL;
		low := (lpad(to_hex(extract(epoch FROM day)::bigint * 1000), 12, '0') || repeat('0', 20))::uuid;
		high := (lpad(to_hex(extract(epoch FROM day + 1)::bigint * 1000), 12, '0') || repeat('0', 20))::uuid;
		-- Leave a day that already has rows in the default partition. Moving them would
		-- reinsert them, and the change stream would publish them twice.
		SELECT EXISTS (SELECT FROM "{schema}"."{table}_default" WHERE id >= low AND id < high) INTO taken;
		IF taken THEN
			RAISE WARNING '{schema}.{table}: skipped partition for %: the default partition already has rows for that day', day
				USING HINT = 'Call {schema}.{table}_make_partitions more often than every {days} days.';
			CONTINUE;
		END IF;
		-- Use LIKE and ATTACH, because PARTITION OF would block all writers.
		EXECUTE format('CREATE TABLE %I.%I (LIKE %I.%I INCLUDING DEFAULTS INCLUDING CONSTRAINTS)', '{schema}', part, '{schema}', '{table}');
		-- A new partition is analyzed often, and is read only by ID, so a tenth of the default sample is enough.
		EXECUTE (SELECT format('ALTER TABLE %I.%I %s', '{schema}', part, string_agg(format('ALTER %I SET STATISTICS 10', attname), ', '))
			FROM pg_attribute WHERE attrelid = format('%I.%I', '{schema}', part)::regclass AND attnum > 0);
		EXECUTE format('REVOKE UPDATE ON %I.%I FROM CURRENT_USER', '{schema}', part);
		EXECUTE format('ALTER TABLE %I.%I ATTACH PARTITION %I.%I FOR VALUES FROM (%L) TO (%L)', '{schema}', '{table}', '{schema}', part, low, high);
		created := created + 1;
	END LOOP;
	RETURN created;
END
$ebb$;
COMMENT ON FUNCTION "{schema}"."{table}_make_partitions"(integer) IS
	'Creates missing daily partitions from today (UTC) through today + days, and returns the number created.';
REVOKE EXECUTE ON FUNCTION "{schema}"."{table}_make_partitions"(integer) FROM PUBLIC;

SELECT "{schema}"."{table}_make_partitions"();
