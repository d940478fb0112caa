-- Privileges in schema ebb, granted after every migration so that new tables are covered. These are
-- group roles: grant them to login roles. Roles are cluster-wide, so they may already exist or be
-- created concurrently. A role that is missing and cannot be created is skipped.
DO $grants$
DECLARE
	t text;
	role_name text;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb grants', 0));
	FOREACH role_name IN ARRAY ARRAY['ebb_pipeline', 'ebb_cdc'] LOOP
		CONTINUE WHEN EXISTS (SELECT FROM pg_roles WHERE rolname = role_name);
		BEGIN
			EXECUTE format('CREATE ROLE %I NOLOGIN', role_name);
		EXCEPTION
			WHEN duplicate_object OR unique_violation THEN NULL;
			WHEN insufficient_privilege THEN
				RAISE NOTICE 'role % was not created: permission denied', role_name;
		END;
	END LOOP;

	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_pipeline') THEN
		GRANT USAGE ON SCHEMA ebb TO ebb_pipeline;
		GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA ebb TO ebb_pipeline;
		GRANT USAGE ON ALL SEQUENCES IN SCHEMA ebb TO ebb_pipeline;
		GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA ebb TO ebb_pipeline;
		REVOKE EXECUTE ON FUNCTION ebb.journal_gap() FROM ebb_pipeline; -- or it could attach the trigger to a table of its own
		-- All tables except the insert-only ones.
		FOR t IN SELECT format('ebb.%I', relname) FROM pg_class
			WHERE relnamespace = 'ebb'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition
				AND relname NOT IN ('outbox', 'events', 'requests', 'calls', 'operator_actions', 'database_identities',
					'namespace', 'key_secret', 'sources', 'streams', 'excluded_rows', 'gaps')
		LOOP
			EXECUTE format('GRANT UPDATE, DELETE ON %s TO ebb_pipeline', t);
		END LOOP;
		GRANT UPDATE ON ebb.streams, ebb.gaps TO ebb_pipeline;
		GRANT UPDATE (addresses, announced_from) ON ebb.database_identities TO ebb_pipeline;
		-- For events that are decoded later, and for creates that prove to be repeats or extra creates.
		GRANT UPDATE (payload, body, encrypted, schema_id, amount, currency, customer, search, unique_hash, is_create)
			ON ebb.events TO ebb_pipeline;
	END IF;
	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_cdc') THEN
		GRANT USAGE ON SCHEMA ebb TO ebb_cdc;
		GRANT SELECT ON ebb.database_identities, ebb.verified_topics, ebb.offsets, ebb.destinations, ebb.sources, ebb.streams,
			ebb.excluded_rows, ebb.namespace TO ebb_cdc;
		GRANT UPDATE (addresses) ON ebb.database_identities TO ebb_cdc;
		-- The relay records and widens gaps, but does not close them.
		GRANT SELECT, INSERT, UPDATE (revision, reason, period, aggregates) ON ebb.gaps TO ebb_cdc;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ebb.services TO ebb_cdc; -- the relay's heartbeat
	END IF;
END
$grants$;
